import { DRILL_TABLE } from '@raftwall/netlink/constants';
import { block, forAny, type IpFamily } from '../steering/nft-text.ts';

/**
 * The sets with counters, by conntrack id. Each direction has its own, because nft 1.0.2 cannot join an id with another field.
 * - `arrived`: packets before routing and the operator's filter.
 * - `forwarded`: packets after both.
 * - `acked`: different TCP acknowledgement numbers in those. A retransmission has no new one.
 * - `closed`: forwarded FINs, resets and ICMP errors.
 */
export const countedSets = ['arrived', 'forwarded', 'acked', 'closed'] as const;
/** Sessions also count their large packets. The map `exit` has their outgoing interface. */
export const sessionSets = [...countedSets, 'large'] as const;
/** By the side that sends. */
export const directions = ['original', 'reply'] as const;

/**
 * New TCP connections have the same four sets, whose keys begin with the address and port that the clients ask for.
 * They count SYNs, the packets that follow a finished handshake, and the server's resets.
 */
export const servicePrefix = 'service_';

const sessionsMax = 8_192;
const servicesMax = 1_024;
/** An MTU that is too small, as of a tunnel, still lets shorter packets pass. */
const isLarge = 'meta length > 1280';
const paceSets = ['pace_small', 'pace_large'];
const setsOfSessions = directions.flatMap((side) => sessionSets.map((name) => `${name}_${side}`));
const setsOfServices = countedSets.map((name) => servicePrefix + name);

/**
 * The rules only count. Each family has its own table, because one of the family inet would enable conntrack for both.
 * The table may be left from an earlier move, without its rules.
 */
export function countingTable(family: IpFamily): string {
  const table = `${family} ${DRILL_TABLE}`;
  const set = (name: string): string =>
    `set ${name} { typeof ct id; size ${sessionsMax}; flags dynamic; }`;
  const addService = (name: string, rest = ''): string =>
    `add @${servicePrefix}${name} { ${serviceOf(family)} . ct direction${rest} counter }`;
  const ofService = `meta l4proto tcp ${serviceOf(family)} @services`;
  const hasSyn = 'tcp flags & syn == syn';
  const onlySessions = ['ct state != established accept', 'tcp flags & rst == rst accept'];
  const count = (name: string, match: string): string[] =>
    directions.map((it) => `${match} ct direction ${it} add @${name}_${it} { ct id counter }`);
  const declaration = block(`table ${table}`, [
    ...['watched', ...setsOfSessions, ...directions.map((it) => `ack_pace_${it}`)].map((it) =>
      set(it),
    ),
    ...directions.map(
      (it) => `map exit_${it} { typeof ct id : meta oif; size ${sessionsMax}; flags dynamic; }`,
    ),
    ...paceSets.map(
      (it) => `set ${it} { type iface_index . inet_proto; size ${sessionsMax}; flags dynamic; }`,
    ),
    // The numbers begin at random, so those of two sessions hardly meet.
    'set ack_numbers { typeof tcp ackseq; size 262144; flags dynamic, timeout; timeout 20s; }',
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
      'ct id != @watched accept',
      ...count('arrived', ''),
    ]),
    block('chain departure', [
      'type filter hook forward priority 1000000;',
      `${ofService} jump service`,
      `${hasSyn} ct direction reply jump sample_service`,
      ...count('closed', 'tcp flags & (fin | rst) != 0 ct id @watched'),
      ...count('closed', 'ct state related ct id @watched'),
      ...onlySessions,
      'ct id != @watched jump sample',
      'ct id != @watched accept',
      ...count('forwarded', ''),
      ...count('large', isLarge),
      ...directions.flatMap((it) => [
        `ct direction ${it} add @exit_${it} { ct id : meta oif }`,
        `ct direction ${it} tcp ackseq != @ack_numbers add @ack_pace_${it} { ct id limit rate 5/second } add @ack_numbers { tcp ackseq } add @acked_${it} { ct id counter }`,
      ]),
    ]),
  ]);
  const limits = [...paceSets, ...directions.map((it) => `ack_pace_${it}`)];
  return [
    declaration,
    ...limits.map((it) => `flush set ${table} ${it}`),
    watchOnly(family, [], []),
  ].join('\n');
}

/**
 * Packets add their sessions, and answers their services. Each interface has its own rate for each protocol and size of packet, so that
 * busy traffic leaves room for the rest.
 */
export function watchSample(family: IpFamily): string {
  const table = `${family} ${DRILL_TABLE}`;
  const add = (pace: string): string =>
    `add @${pace} { meta oif . meta l4proto limit rate 50/second burst 16 packets } add @watched { ct id }`;
  return [
    `add rule ${table} sample ${isLarge} ${add('pace_large')}`,
    `add rule ${table} sample ${isLarge} return`,
    `add rule ${table} sample ${add('pace_small')}`,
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
  const sets = ['watched', 'services', 'ack_numbers', ...setsOfSessions, ...setsOfServices];
  return [
    ...['sample', 'sample_service'].map((chain) => `flush chain ${table} ${chain}`),
    ...sets.map((set) => `flush set ${table} ${set}`),
    ...directions.map((it) => `flush map ${table} exit_${it}`),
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
