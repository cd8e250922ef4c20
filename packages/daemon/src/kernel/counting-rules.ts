import { DRILL_TABLE } from '@raftwall/netlink/constants';
import { block, forAny, type IpFamily } from '../steering/nft-text.ts';

/**
 * The sets with counters. Each key begins with the conntrack id and the direction.
 * - `arrived`: packets before routing and the operator's filter.
 * - `forwarded`: packets after both. The key ends with the outgoing interface.
 * - `acked`: different TCP acknowledgement numbers in those. A retransmission has no new one.
 * - `closed`: forwarded FINs, resets and ICMP errors.
 */
export const countedSets = ['arrived', 'forwarded', 'acked', 'closed'] as const;

/**
 * New TCP connections have the same four sets, whose keys begin with the address and port that the clients ask for.
 * They count SYNs, the packets that follow a finished handshake, and the server's resets.
 */
export const servicePrefix = 'service_';

const key = 'ct id . ct direction';
const ackKey = `${key} . tcp ackseq`;
const sessionsMax = 8_192;
const servicesMax = 1_024;

/** The rules only count. Each family has its own table, because one of the family inet would enable conntrack for both. */
export function countingTable(family: IpFamily): string {
  const set = (name: string, type: string, size: number = 2 * sessionsMax): string =>
    `set ${name} { typeof ${type}; size ${size}; flags dynamic; }`;
  const addService = (name: string, rest = ''): string =>
    `add @${servicePrefix}${name} { ${serviceOf(family)} . ct direction${rest} counter }`;
  const ofService = `meta l4proto tcp ${serviceOf(family)} @services`;
  const hasSyn = 'tcp flags & syn == syn';
  const onlySessions = ['ct state != established accept', 'tcp flags & rst == rst accept'];
  return block(`table ${family} ${DRILL_TABLE}`, [
    set('watched', 'ct id', sessionsMax),
    set('sample_pace', 'oif'),
    set('arrived', key),
    set('forwarded', `${key} . oif`),
    set('acked', key),
    set('closed', key),
    set('ack_pace', key),
    `set acks { typeof ${ackKey}; size 262144; flags dynamic, timeout; timeout 20s; }`,
    `set opened { typeof ct id; size ${sessionsMax}; flags dynamic, timeout; timeout 1s; }`,
    ...serviceSets(family),
    block('chain sample', []),
    block('chain sample_service', []),
    block('chain service', [
      `${hasSyn} ${addService('forwarded', ' . oif')}`,
      `${hasSyn} ct direction reply add @opened { ct id }`,
      `tcp flags & (syn | rst) == 0 ct direction original ct id @opened ${addService('acked')}`,
      `tcp flags & rst == rst ct direction reply ${addService('closed')}`,
    ]),
    block('chain arrival', [
      'type filter hook prerouting priority -199;',
      `${hasSyn} ${ofService} ${addService('arrived')}`,
      ...onlySessions,
      `ct id @watched add @arrived { ${key} counter }`,
    ]),
    block('chain departure', [
      'type filter hook forward priority 1000000;',
      `${ofService} jump service`,
      `${hasSyn} ct direction reply jump sample_service`,
      `tcp flags & (fin | rst) != 0 ct id @watched add @closed { ${key} counter }`,
      `ct state related ct id @watched add @closed { ${key} counter }`,
      ...onlySessions,
      'ct id != @watched jump sample',
      'ct id != @watched accept',
      `add @forwarded { ${key} . oif counter }`,
      `${ackKey} != @acks add @ack_pace { ${key} limit rate 5/second } add @acks { ${ackKey} } add @acked { ${key} counter }`,
    ]),
  ]);
}

/** Packets add their sessions, and answers their services. Each interface has its own rate, so that a busy one leaves capacity for the others. */
export function watchSample(family: IpFamily): string {
  const table = `${family} ${DRILL_TABLE}`;
  return [
    `add rule ${table} sample add @sample_pace { oif limit rate 50/second burst 16 packets } add @watched { ct id }`,
    `add rule ${table} sample_service meta l4proto tcp add @services { ${serviceOf(family)} }`,
  ].join('\n');
}

/** Only these sessions and services are counted, from zero. @param services of this family, each as `ADDRESS . PORT` */
export function watchOnly(
  family: IpFamily,
  ids: readonly number[],
  services: readonly string[],
): string {
  const table = `${family} ${DRILL_TABLE}`;
  const counters = countedSets.flatMap((it) => [it, servicePrefix + it]);
  return [
    ...['sample', 'sample_service'].map((chain) => `flush chain ${table} ${chain}`),
    ...['watched', 'services', 'acks', ...counters].map((set) => `flush set ${table} ${set}`),
    ...forAny(services, (elements) => `add element ${table} services ${elements}`),
    watchAlso(family, ids),
  ].join('\n');
}

export function watchAlso(family: IpFamily, ids: readonly number[]): string {
  const add = (elements: string): string =>
    `add element ${family} ${DRILL_TABLE} watched ${elements}`;
  return forAny(ids, add).join('\n');
}

function serviceOf(family: IpFamily): string {
  return `ct original ${family} daddr . ct original proto-dst`;
}

function serviceSets(family: IpFamily): string[] {
  const service = `${family === 'ip' ? 'ipv4_addr' : 'ipv6_addr'} . inet_service`;
  const set = (name: string, type: string, size: number): string =>
    `set ${name} { type ${type}; size ${size}; flags dynamic; }`;
  return [
    set('services', service, servicesMax),
    ...countedSets.map((name) => {
      const exit = name === 'forwarded' ? ' . iface_index' : '';
      return set(servicePrefix + name, `${service} . ct_dir${exit}`, 4 * servicesMax);
    }),
  ];
}
