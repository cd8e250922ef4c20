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

export interface RulesetInputs extends SteeringRules {
  /** The inside interfaces first. Each peer has a MAC address for each. */
  readonly links: readonly {
    readonly name: string;
    readonly index: number;
    readonly mac: string;
  }[];
  readonly insideCount: number;
  /** The VIPs that may be NAT addresses. */
  readonly vips: readonly string[];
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

interface Chain {
  readonly family?: 'ip' | 'ip6';
  readonly name: string;
  readonly hook?: string;
  readonly rules: readonly string[];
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
  const chains = [
    ...controlChains(inputs),
    ...inputs.links.flatMap((_, link) => linkChains(inputs, link)),
    ...returnChains(inputs),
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
    return `${table}\ndelete ${table}\n${own.length === 0 ? '' : block(table, [...head, ...own])}\n`;
  };
  const script = (owners: readonly number[], flags: readonly string[]): string => {
    const sets = inputs.peers.map(({ slot }) => bucketSet(slot, owners));
    return (
      tableText('netdev', [...flags, ...sets]) + tableText('ip', flags) + tableText('ip6', flags)
    );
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
  const { name, mac } = links[link]!;
  // Only the Ethernet addresses change, so the owner sees the packet's own TTL.
  const sendTo = (to: string): string =>
    `ether daddr set ${to} ether saddr set ${mac} fwd to "${name}"`;
  const steerBy = (key: string, test = ''): string[] =>
    peers.map(
      ({ slot, macs }) =>
        `${test} jhash ${key} mod ${bucketCount} seed ${bucketSeed} @buckets_${slot} ${sendTo(macs[link]!)}`,
    );
  const answer = `${field('kind')} set ${FrameKind.answer} ${field('boot')} set ${boot} ${field('layout')} set ${layout}`;
  const isInside = link < inputs.insideCount;
  const bySource = `goto by_source_${link}`;
  const shared = isInside ? [] : [...inputs.sharedAddresses, ...inputs.vips];
  const inner = links.slice(0, link).map((it) => `"${it.name}"`);
  const rules = [
    'meta pkttype != host accept',
    // Unlike `meta protocol`, this leaves tagged frames to the VLAN's own interface.
    `ether type != { ip, ip6, ${steeringEtherType} } accept`,
    `${isFrame('probe')} ${answer} ${sendTo('ether saddr')}`,
    ...(link === 0 ? [`${isFrame('assignment')} goto assign`] : []),
    `meta protocol ${steeringEtherType} accept`,
    // A packet is steered once, so firewalls that disagree cannot loop it.
    ...forAny(
      peers.map(({ macs }) => macs[link]!),
      (set) => `ether saddr ${set} accept`,
    ),
    'ip6 daddr fe80::/10 accept',
    'icmpv6 type 133-137 accept',
    ...families.flatMap((it) =>
      forAny(ofFamily(shared, it.name), (set) => `${it.name} daddr ${set} ${bySource}`),
    ),
    'fib daddr type { local, broadcast, anycast, multicast } accept',
    ...(isInside
      ? [
          // Of two inside interfaces, the later one counts as the outside.
          ...forAny(inner, (set) => `fib daddr oifname ${set} ${bySource}`),
          ...families.flatMap((it) => steerBy(`${it.name} daddr`)),
        ]
      : [bySource]),
  ];
  const sourceRules = families.flatMap((it) => [
    ...steerBy(it.quotedDestination, it.isError),
    `${it.isError} accept`,
    ...steerBy(`${it.name} saddr`),
  ]);
  return [
    ...(link === 0 ? [] : [{ name: `by_source_${link}`, rules: sourceRules }]),
    { name: `from_link_${link}`, hook: ingress(name), rules },
  ];
}

/** Only the owner's conntrack can tell whether a packet to a VIP has NAT. If not, it goes back to the MASTER, on the same interface. */
function returnChains({ links, insideCount, vips }: RulesetInputs): Chain[] {
  return families.flatMap(({ name: family }) => {
    const rules = links
      .slice(insideCount)
      .flatMap(({ name }) =>
        forAny(
          ofFamily(vips, family),
          (set) =>
            `iifname "${name}" meta pkttype host ${family} daddr ${set} fib daddr type != local dup to ${family} daddr device "${name}" drop`,
        ),
      );
    const hook = `prerouting priority ${returnPriority}`;
    return rules.length === 0 ? [] : { family, name: 'to_master', hook, rules };
  });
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

function ofFamily(addresses: readonly string[], family: 'ip' | 'ip6'): readonly string[] {
  return addresses.filter((it) => it.includes(':') === (family === 'ip6'));
}

/** nft has no empty anonymous set. */
function forAny(values: readonly (string | number)[], line: (set: string) => string): string[] {
  return values.length === 0 ? [] : [line(`{ ${[...new Set(values)].join(', ')} }`)];
}

function block(head: string, lines: readonly string[]): string {
  return `${head} {\n${lines.join('\n')}\n}`;
}
