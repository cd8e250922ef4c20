import { block, type Chain, forAny, type IpFamily, ofFamily, setOf } from './nft-text.ts';

export interface Zones {
  /** The quoted names of the interfaces that exist. */
  readonly inside: readonly string[];
  readonly outside: readonly string[];
  /** Local addresses that are steered all the same, because they may be NAT addresses. */
  readonly natAddresses: readonly string[];
}

/** How long a finding stays in the kernel. */
export const findingMs = 1_000;

/** The sets in which the rules leave their findings. */
export const Finding = {
  /** An address whose bucket must be tied. */
  host: 'tie_host',
  /** The two interfaces of a path on which any outside host can be affected. */
  path: 'tie_all',
  /** The interface and destination of a request that was not steered, while its reply is. */
  request: 'unsteered_requests',
  /** The same of a reply that was not steered, and has no flow here. */
  reply: 'unsteered_replies',
  /** A VIP to which the operator's output rules let no packet return. */
  vip: 'return_blocked',
} as const;

/** The chain that drops a packet after its copy was sent to the MASTER. */
export const returnCheck = 'watch_return';

/** Matches a packet whose destination has a route, and not through one of these interfaces. */
export function routedBeside(names: readonly string[]): string {
  return `fib daddr oif != ${setOf([0, ...names])}`;
}

/** `inner` and `own` carry the result of a route lookup to the later hooks, where the kernel allows none. */
export function watchSets(family: IpFamily): string[] {
  const address = family === 'ip' ? 'ipv4_addr' : 'ipv6_addr';
  const set = (name: string, type: string, size = 256): string =>
    block(`set ${name}`, [
      `type ${type}; size ${size}; flags dynamic, timeout; timeout ${findingMs}ms;`,
    ]);
  return [
    set(Finding.host, address),
    set(Finding.path, 'iface_index . iface_index'),
    set(Finding.request, `iface_index . ${address}`),
    set(Finding.reply, `iface_index . ${address}`),
    set(Finding.vip, address),
    set('returned', address),
    set('inner', address, 65_535),
    set('own', address, 4_096),
  ];
}

/** These chains find the new flows whose two directions may get different owners. They change no packet. */
export function watchChains(family: IpFamily, zones: Zones): Chain[] {
  const [inside, outside] = [setOf(zones.inside), setOf(zones.outside)];
  const listed = setOf([...zones.inside, ...zones.outside]);
  const [source, destination] = [`${family} saddr`, `${family} daddr`];
  const [client, beforeDnat] = [`ct original ${source}`, `ct original ${destination}`];
  const isNoNatAddress = (key: string): string =>
    forAny(ofFamily(zones.natAddresses, family), (set) => `${key} != ${set}`).join();
  const tie = (key: string): string => `${isNoNatAddress(key)} update @${Finding.host} { ${key} }`;
  const tieAll = `update @${Finding.path} { iif . oif }`;
  const noteRequest = `update @${Finding.request} { iif . ${beforeDnat} }`;
  const noteReply = `ct state invalid tcp flags & (syn | ack) == syn | ack update @${Finding.reply} { iif . ${destination} }`;
  const chain = (
    name: string,
    hook: string,
    rules: readonly string[],
    first: readonly string[] = [],
  ): Chain => ({
    ...{ family, name, hook },
    // In a VRF, the later hooks do not show on which interface a packet came in.
    rules: [
      ...first,
      'ct state established,related,untracked accept',
      'meta iifkind "vrf" accept',
      ...rules,
    ],
  });
  const noteReturn = forAny(
    ofFamily(zones.natAddresses, family),
    (set) => `ct state untracked ${destination} ${set} update @returned { ${destination} }`,
  );
  const noteBlocked = `${destination} != @returned update @${Finding.vip} { ${destination} }`;
  return [
    { family, name: returnCheck, rules: [noteBlocked, 'drop'] },
    chain('watch_arrival', 'prerouting priority -190', [
      `iifname ${inside} ${routedBeside(zones.outside)} update @inner { ${destination} }`,
      `${isNoNatAddress(destination)} fib daddr type local update @own { ${destination} } ${noteReply}`,
      `iifname != ${listed} ${noteReply}`,
    ]),
    // With policy routing, a packet may take another way than the steering rules have found.
    chain('watch_route', 'forward priority -500', [
      `iifname != ${inside} accept`,
      'ct status dnat accept',
      `oifname ${outside} ${destination} @inner ${tie(destination)}`,
      `oifname != ${outside} ${destination} != @inner ${tie(destination)}`,
    ]),
    chain(
      'watch_nat',
      'postrouting priority 500',
      [
        'iif 0 accept',
        'ct state invalid accept',
        `iifname ${inside} oifname ${outside} ct status & dnat == 0 accept`,
        // After masquerade to this firewall's own address, the reply comes here by itself.
        `${isNoNatAddress(source)} fib saddr type local accept`,
        `${beforeDnat} @own oifname != ${listed} accept`,
        `${beforeDnat} @own ${noteRequest} ${tieAll} accept`,
        `iifname != ${listed} oifname ${listed} ${noteRequest} oifname ${outside} ${tieAll}`,
        `iifname ${outside} oifname != ${listed} ${tieAll}`,
        `iifname ${outside} ct status snat ${tieAll} accept`,
        `iifname ${outside} oifname ${outside} ${tie(client)}`,
        `iifname ${listed} oifname ${outside} ${tie(destination)}`,
        `iifname ${inside} ct status dnat ${beforeDnat} != @inner ${tie(beforeDnat)}`,
        `oifname ${inside} ct status snat ${tie(source)}`,
      ],
      noteReturn,
    ),
  ];
}
