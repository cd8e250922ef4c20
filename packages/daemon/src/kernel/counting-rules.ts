import { DRILL_TABLE } from '@raftwall/netlink/constants';
import { block, forAny, type IpFamily } from '../steering/nft-text.ts';

/**
 * The sets with counters. Each key begins with the conntrack id and the direction.
 * - `arrived`: packets before routing and the operator's filter.
 * - `forwarded`: packets after both. The key ends with the outgoing interface.
 * - `acked`: different TCP acknowledgement numbers in those. A retransmission has no new one.
 */
export const countedSets = ['arrived', 'forwarded', 'acked'] as const;

const key = 'ct id . ct direction';
const ackKey = `${key} . tcp ackseq`;
const sessionsMax = 8_192;

/** The rules only count. Each family has its own table, because one of the family inet would enable conntrack for both. */
export function countingTable(family: IpFamily): string {
  const set = (name: string, type: string, size: number = 2 * sessionsMax): string =>
    `set ${name} { typeof ${type}; size ${size}; flags dynamic; }`;
  const onlySessions = ['ct state != established accept', 'tcp flags & rst == rst accept'];
  return block(`table ${family} ${DRILL_TABLE}`, [
    set('watched', 'ct id', sessionsMax),
    set('sample_pace', 'oif'),
    set('arrived', key),
    set('forwarded', `${key} . oif`),
    set('acked', key),
    set('ack_pace', key),
    `set acks { typeof ${ackKey}; size 262144; flags dynamic, timeout; timeout 20s; }`,
    block('chain sample', []),
    block('chain arrival', [
      'type filter hook prerouting priority -199;',
      ...onlySessions,
      `ct id @watched add @arrived { ${key} counter }`,
    ]),
    block('chain departure', [
      'type filter hook forward priority 1000000;',
      ...onlySessions,
      'ct id != @watched jump sample',
      'ct id != @watched accept',
      `add @forwarded { ${key} . oif counter }`,
      `${ackKey} != @acks add @ack_pace { ${key} limit rate 5/second } add @acks { ${ackKey} } add @acked { ${key} counter }`,
    ]),
  ]);
}

/** Packets add their sessions. Each interface has its own rate, so that a busy one leaves capacity for the others. */
export function watchSample(family: IpFamily): string {
  const rule =
    'add @sample_pace { oif limit rate 50/second burst 16 packets } add @watched { ct id }';
  return `add rule ${family} ${DRILL_TABLE} sample ${rule}`;
}

/** Only these sessions are counted, from zero. */
export function watchOnly(family: IpFamily, ids: readonly number[]): string {
  const table = `${family} ${DRILL_TABLE}`;
  return [
    `flush chain ${table} sample`,
    ...['watched', 'acks', ...countedSets].map((set) => `flush set ${table} ${set}`),
    watchAlso(family, ids),
  ].join('\n');
}

export function watchAlso(family: IpFamily, ids: readonly number[]): string {
  const add = (elements: string): string =>
    `add element ${family} ${DRILL_TABLE} watched ${elements}`;
  return forAny(ids, add).join('\n');
}
