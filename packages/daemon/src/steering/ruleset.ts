import { createHash } from 'node:crypto';
import { STEERING_TABLE } from '@raftwall/netlink/constants';
import {
  bucketCount,
  bucketSeed,
  FrameKind,
  frameFields,
  type SteeringRules,
  steeringEtherType,
} from '@raftwall/replicator';
import { block, type Chain, forAny, type IpFamily, ofFamily } from './nft-text.ts';
import { noRouteChains, noRouteSets } from './no-route-rules.ts';
import { returnCheck, routedBeside, watchChains, watchSets, type Zones } from './watch-rules.ts';

export interface RulesetInputs extends SteeringRules {
  /** The inside interfaces first. Each peer has a MAC address for each. */
  readonly links: readonly {
    readonly name: string;
    /** 0 while it is missing. */
    readonly index: number;
    readonly mac: string;
    readonly isVeth: boolean;
    /** Of a bridge. The rules are on these, because br_netfilter reassembles packets and does NAT before the bridge's own hook. */
    readonly ports: readonly { readonly name: string; readonly index: number }[];
  }[];
  readonly insideCount: number;
  /** Only if an inside link is a veth: at least the networks that are routed to inside interfaces. */
  readonly insideNetworks: readonly string[];
  /** Only those on the outside segments. */
  readonly ownAddresses: readonly string[];
  readonly vips: readonly string[];
  /** Those in no inside subnet. */
  readonly outsideVips: readonly string[];
  readonly trackedFamilies: readonly IpFamily[];
}

export interface Ruleset {
  /** The comment of every rule. It changes with the rules. */
  readonly stamp: Buffer;
  readonly ruleCount: number;
  /** Replaces the tables in one transaction. */
  script(owners: readonly number[]): string;
  /** For `nft --check`. Its tables are dormant, because the kernel drops all queued packets when it removes a hook. */
  trialScript(owners: readonly number[]): string;
}

/** Before the operator's ingress chains and flowtables, so that only the owner's see a packet. */
const ingressPriority = -1_000;
/** After DNAT, and after the reverse of SNAT. */
const returnPriority = -90;
/** An ICMP error quotes the packet that went to the outside host. */
const families = [
  { name: 'ip', isError: 'icmp type { 3, 11, 12 }', quotedDestination: '@th,192,32' },
  { name: 'ip6', isError: 'icmpv6 type 1-4', quotedDestination: '@th,256,128' },
] as const;

/** The nftables rules that send a packet to the owner of its bucket (ADR 21). */
export function rulesetOf(inputs: RulesetInputs): Ruleset {
  const watched = inputs.trackedFamilies;
  const chains = [
    ...controlChains(inputs),
    ...inputs.links.flatMap(({ index }, link) => (index === 0 ? [] : linkChains(inputs, link))),
    ...watched.flatMap((it) => watchChains(it, zonesOf(inputs))),
    ...returnChains(inputs, watched),
    ...families.flatMap(({ name }) => noRouteChains(name, namesOf(inputs.links))),
  ];
  // `fwd` keeps an interface's index, so an interface that was created again needs new rules.
  const stamp = createHash('sha256')
    .update(JSON.stringify([chains, inputs.links]))
    .digest('hex')
    .slice(0, 8);
  const chainText = ({ name, hook, rules }: Chain): string =>
    block(`chain ${name}`, [
      ...(hook ? [`type filter hook ${hook};`] : []),
      ...rules.map((rule) => `${rule} comment "${stamp}"`),
    ]);
  const tableText = (family: string, head: readonly string[]): string => {
    const table = `table ${family} ${STEERING_TABLE}`;
    const own = chains.filter((it) => (it.family ?? 'netdev') === family).map(chainText);
    return `${table}\ndelete ${table}\n${block(table, [...head, ...own])}\n`;
  };
  const script = (owners: readonly number[], flags: readonly string[]): string => {
    const sets = inputs.peers.map(({ slot }) => bucketSet(slot, owners));
    const ipTables = families.map(({ name }) =>
      tableText(name, [
        ...flags,
        ...noRouteSets(),
        ...(watched.includes(name) ? watchSets(name) : []),
      ]),
    );
    return tableText('netdev', [...flags, ...sets]) + ipTables.join('');
  };
  return {
    stamp: Buffer.from(stamp),
    ruleCount: chains.reduce((sum, { rules }) => sum + rules.length, 0),
    script: (owners) => script(owners, []),
    trialScript: (owners) => script(owners, ['flags dormant;']),
  };
}

/** nft 1.0 crashes when it lists `typeof jhash`. The flag `timeout` makes the kernel free deleted elements. */
function bucketSet(slot: number, owners: readonly number[]): string {
  const buckets = [...owners.keys()].filter((bucket) => owners[bucket] === slot);
  return block(`set buckets_${slot}`, [
    'typeof meta length; size 4096; flags dynamic, timeout;',
    ...forAny(buckets, (set) => `elements = ${set}`),
  ]);
}

function controlChains({ cookie, peers }: RulesetInputs): Chain[] {
  const change = (test: string, verb: string): string[] =>
    peers.map(
      ({ slot }) =>
        `${field('slot')} ${test} ${slot} ${verb} @buckets_${slot} { ${field('bucket')} }`,
    );
  return [
    {
      name: 'assign',
      rules: [
        `${field('cookie')} != 0x${cookie} drop`,
        ...change('==', 'add'),
        ...change('!=', 'delete'),
        'drop',
      ],
    },
    { name: 'from_daemon', hook: ingress('lo'), rules: [`${isFrame('assignment')} goto assign`] },
  ];
}

function linkChains(inputs: RulesetInputs, link: number): Chain[] {
  const { links, peers, boot, layout } = inputs;
  const { name, mac, ports } = links[link]!;
  // Only the Ethernet addresses change, so the owner sees the packet's own TTL.
  const sendTo = (to: string): string =>
    `ether daddr set ${to} ether saddr set ${mac} fwd to "${name}"`;
  const steerBy = (key: string, test = '', modulus = bucketCount): string[] =>
    peers.map(
      ({ slot, macs }) =>
        `${test} jhash ${key} mod ${modulus} seed ${bucketSeed} @buckets_${slot} ${sendTo(macs[link]!)}`,
    );
  const answer = `${field('kind')} set ${FrameKind.answer} ${field('boot')} set ${boot} ${field('layout')} set ${layout}`;
  const isInside = link < inputs.insideCount;
  const inward = `inward_${link}`;
  const natAddresses = [...inputs.sharedAddresses, ...vipsOn(inputs, link)];
  const rules = [
    ports.length > 0 ? `ether daddr != ${mac} accept` : 'meta pkttype != host accept',
    // Unlike `meta protocol`, this leaves tagged frames to the VLAN's own interface.
    `ether type != { ip, ip6, ${steeringEtherType} } accept`,
    `${isFrame('probe')} ${answer} ${sendTo('ether saddr')}`,
    ...(isInside ? [`${isFrame('assignment')} goto assign`] : []),
    `meta protocol ${steeringEtherType} accept`,
    // A packet is steered once, so firewalls that disagree cannot loop it.
    ...forAny(
      peers.map(({ macs }) => macs[link]!),
      (set) => `ether saddr ${set} accept`,
    ),
    'ip6 daddr fe80::/10 accept',
    'icmpv6 type 133-137 accept',
    ...families.flatMap((it) =>
      forAny(ofFamily(natAddresses, it.name), (set) => `${it.name} daddr ${set} goto ${inward}`),
    ),
    'fib daddr type { local, broadcast, anycast, multicast } accept',
    ...(isInside
      ? [
          ...[...inwardTests(inputs, link), ...isFirewall(inputs, 'daddr')].map(
            (test) => `${test} goto ${inward}`,
          ),
          ...families.flatMap((it) => steerBy(`${it.name} daddr`)),
        ]
      : [`goto ${inward}`]),
  ];
  // nft cannot look a constant up in a set. Any hash modulo 1 is the home bucket.
  const toHome = steerBy('meta length', '', 1);
  const fromFirewalls = isFirewall(inputs, 'saddr').map((test) => `${test} goto home_${link}`);
  const bySource = families.flatMap((it) => [
    ...steerBy(it.quotedDestination, it.isError),
    `${it.isError} accept`,
    ...steerBy(`${it.name} saddr`),
  ]);
  const entry = `from_link_${link}`;
  return [
    { name: `home_${link}`, rules: toHome },
    {
      name: inward,
      rules: isInside ? [`goto home_${link}`] : [...fromFirewalls, ...bySource],
    },
    { name: entry, rules, ...(ports.length === 0 && { hook: ingress(name) }) },
    ...ports.map((it, at) => ({
      name: `${entry}_${at}`,
      hook: ingress(it.name),
      rules: [`goto ${entry}`],
    })),
  ];
}

/** A firewall's own packets to a VIP reach the MASTER unsteered. So a firewall that is the outside host of a flow has the home bucket. */
function isFirewall({ ownAddresses }: RulesetInputs, key: 'saddr' | 'daddr'): string[] {
  return families.flatMap(({ name }) =>
    forAny(ofFamily(ownAddresses, name), (set) => `${name} ${key} ${set}`),
  );
}

/** Each matches packets of an inside link whose destination is no outside host. */
function inwardTests(inputs: RulesetInputs, link: number): readonly string[] {
  const { links, insideNetworks } = inputs;
  const { name, ports, isVeth } = links[link]!;
  const { outside } = zonesOf(inputs);
  if (!isVeth) return [routedBeside(outside)];
  // A packet from a veth still has its sender's socket. Newer kernels may then skip the lookup, and name the input interface.
  const hooked = (ports.length > 0 ? ports : [{ name }]).map((it) => `"${it.name}"`);
  return [
    routedBeside([...outside, ...hooked]),
    ...families.flatMap(({ name: family }) =>
      forAny(
        ofFamily(insideNetworks, family),
        (set) => `${family} daddr ${set} ${routedBeside(outside)}`,
      ),
    ),
  ];
}

/** Only the owner's conntrack can tell whether a packet to a VIP has NAT. If not, it goes back to the MASTER, on the same interface. */
function returnChains(inputs: RulesetInputs, watched: readonly IpFamily[]): Chain[] {
  return families.flatMap(({ name: family }) => {
    const rules = inputs.links.flatMap(({ name, index }, link) =>
      forAny(
        index === 0 ? [] : ofFamily(vipsOn(inputs, link), family),
        (set) =>
          `iifname "${name}" meta pkttype host ${family} daddr ${set} fib daddr type != local dup to ${family} daddr device "${name}" ${link >= inputs.insideCount && watched.includes(family) ? `goto ${returnCheck}` : 'drop'}`,
      ),
    );
    const hook = `prerouting priority ${returnPriority}`;
    return rules.length === 0 ? [] : { family, name: 'to_master', hook, rules };
  });
}

/** The VIPs that may be NAT addresses for the packets of a link. */
function vipsOn(inputs: RulesetInputs, link: number): readonly string[] {
  return link < inputs.insideCount ? inputs.vips : inputs.outsideVips;
}

function zonesOf({ links, insideCount, sharedAddresses, vips }: RulesetInputs): Zones {
  return {
    inside: namesOf(links.slice(0, insideCount)),
    outside: namesOf(links.slice(insideCount)),
    natAddresses: [...sharedAddresses, ...vips],
  };
}

function namesOf(links: RulesetInputs['links']): readonly string[] {
  return links.flatMap(({ name, index }) => (index === 0 ? [] : `"${name}"`));
}

function ingress(device: string): string {
  return `ingress device "${device}" priority ${ingressPriority}`;
}

/** `ether type` does not match on the loopback interface, and nft 1.0 aborts when it lists raw fields after `meta protocol`. */
function isFrame(kind: keyof typeof FrameKind): string {
  return `@ll,96,16 ${steeringEtherType} ${field('kind')} ${FrameKind[kind]}`;
}

function field(name: keyof typeof frameFields): string {
  const [offset, length] = frameFields[name];
  return `@nh,${8 * offset},${8 * length}`;
}
