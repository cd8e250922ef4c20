import { listText, type Problem, problem } from '@raftwall/replicator';
import { addressRange, interfaceRange, intersects } from '../../rules/packet-ranges.ts';
import type { Family, SourceNatRule } from '../../setup/source-nat.ts';
import type { Profiles } from './profile.ts';
import { groupsBy, PROBLEMS_MAX, valuesText } from './value-differences.ts';

interface Hop {
  readonly link: string;
  readonly gateway: string | null;
  readonly weight: number;
}

export interface Route {
  /** As ADDRESS/LENGTH. */
  readonly network: string;
  readonly table: number;
  readonly hops: readonly Hop[];
}

/** An ip rule that applies to all destinations, protocols and ports. */
export interface RoutingRule {
  readonly from: string;
  readonly hasMark: boolean;
  readonly table: number;
}

/** What decides the uplink and the NAT address of a session on one firewall. */
export interface Uplinks {
  readonly routes: readonly Route[];
  readonly rules: readonly RoutingRule[];
  readonly nat: readonly SourceNatRule[];
  /** By interface: its networks and its VIPs. */
  readonly places: ReadonlyMap<string, readonly string[]>;
  /** The rules give all packets of a session the same mark, on every firewall. */
  readonly keepsMarks: boolean;
}

export const SEED = 'net.ipv4.fib_multipath_hash_seed';
export const ROUTE_PREFIX = 'route ';

const outputMatch = /(! )?(?:-o|\boif(?:name)?) (!= )?(?!map )(\{[^}]*\}|\S+)/;
const sourceMatch = /(?:-s|saddr|--src-range|--match-set|iif(?:name)?|mark) /;
const choosesByHop = /\bnexthop\b|\boif(?:name)?(?: \. [\w .]+)? map /;

/** Whether the NAT address can depend on the next hop. Most sites have one address, and need no further check. */
export function hasSeveralTargets(nat: readonly SourceNatRule[]): boolean {
  const hasSeveral = (family: number): boolean =>
    new Set(nat.filter((it) => it.family === family).map(targetOf)).size > 1;
  return [4, 6].some(hasSeveral) || nat.some(({ text }) => choosesByHop.test(text));
}

/** The multipath routes on which a session loses its connection if it takes another next hop. */
export function exposedRoutes(uplinks: Uplinks): Route[] {
  return uplinks.routes.filter(
    (it) => it.hops.length > 1 && hasNatPerHop(it, uplinks) && !isBypassed(it, uplinks),
  );
}

function familyOf(address: string): Family {
  return address.includes(':') ? 6 : 4;
}

/** The kernel picks the address for a masquerade rule by its interface. */
function targetOf({ addresses, isMasquerade, text }: SourceNatRule): string {
  return isMasquerade || addresses === null ? (outputMatch.exec(text)?.[0] ?? '') : `${addresses}`;
}

function hasNatPerHop({ network, hops }: Route, { nat, places }: Uplinks): boolean {
  const rules = nat.filter(({ family }) => family === familyOf(network));
  if (rules.some(({ text }) => choosesByHop.test(text))) return true;
  const targets = hops.map(({ link }) => {
    const applying = rules.filter(({ text }) => appliesOn(text, link));
    return String([...new Set(applying.map(targetOf))].sort());
  });
  if (new Set(targets).size > 1) return true;
  // A front end jumps to a chain for each interface, whose NAT rule does not name it again.
  const unbound = rules.filter(({ text }) => !outputMatch.test(text) && !sourceMatch.test(text));
  const addresses = unbound.flatMap((it) => (it.isMasquerade ? [] : (it.addresses ?? [])));
  const links = new Set(hops.map(({ link }) => link));
  const hasAddress = (link: string): boolean =>
    addresses.some((address) => places.get(link)?.some((it) => covers(it, address)));
  return [...links].filter(hasAddress).length > 1;
}

function appliesOn(rule: string, link: string): boolean {
  const [, savedNot, nftNot, value] = outputMatch.exec(rule) ?? [];
  if (value === undefined) return true;
  const ranges = (value.match(/[^\s{}",]+/g) ?? []).map(interfaceRange);
  const isListed = ranges.some((it) => it === null || intersects(it, [link, link]));
  return isListed !== Boolean(savedNot ?? nftNot);
}

/** Whether ip rules send the sessions to tables with one next hop, by their marks or by all networks of the clients. */
function isBypassed(route: Route, { routes, rules, places, keepsMarks }: Uplinks): boolean {
  const tables = routes
    .filter(({ network, hops }) => network === route.network && hops.length === 1)
    .map(({ table }) => table)
    .filter((it) => it !== route.table);
  const family = familyOf(route.network);
  const bypasses = rules.filter((it) => tables.includes(it.table) && familyOf(it.from) === family);
  if (keepsMarks && bypasses.some(({ hasMark }) => hasMark)) return true;
  const gateways = [...places]
    .filter(([link]) => !route.hops.some((it) => it.link === link))
    .flatMap(([, all]) => all.filter((it) => !it.includes('/') && familyOf(it) === family));
  const bySource = bypasses.filter(({ hasMark }) => !hasMark);
  return (
    gateways.length > 0 && gateways.every((vip) => bySource.some(({ from }) => covers(from, vip)))
  );
}

function covers(network: string, address: string): boolean {
  const [outer, inner] = [addressRange(network), addressRange(address)];
  return outer !== null && inner !== null && intersects(outer, inner);
}

/** The exposed routes on which two firewalls can choose different next hops for a session. */
export function multipathProblems(profiles: Profiles): Problem[] {
  const firewalls = [...profiles].filter(([, it]) => it.tables !== null).map(([id]) => id);
  if (firewalls.length < 2) return [];
  const keys = [...profiles.values()].flatMap(({ multipath = {} }) => Object.keys(multipath));
  const routes = [...new Set(keys)].filter((it) => it.startsWith(ROUTE_PREFIX)).sort();
  const problems = routes.flatMap((route) => {
    const found = hashingFault(profiles, route);
    if (found === null) return [];
    const message = `The multipath ${route} has another NAT address for each next hop. ${found.text}.`;
    return problem('multipath-nat', null, message, { reason: found.reason, peers: firewalls });
  });
  return problems.slice(0, PROBLEMS_MAX);
}

function hashingFault(profiles: Profiles, route: string): { reason: string; text: string } | null {
  const groupsOf = (key: string): [string, string[]][] =>
    groupsBy(profiles, ({ multipath }) => multipath?.[key]);
  const seeds = new Map(groupsOf(SEED));
  const [without, random] = [seeds.get(''), seeds.get('0')];
  if (without !== undefined)
    return { reason: 'no-seed', text: `The kernel of ${listText(without)} lacks ${SEED}` };
  if (random !== undefined) {
    const text = `${SEED} is 0 on ${listText(random)}, so the kernel uses a random seed`;
    return { reason: 'hash', text };
  }
  const sysctl = `net.ipv${familyOf(route)}.fib_multipath_hash`;
  for (const key of [SEED, `${sysctl}_policy`, `${sysctl}_fields`]) {
    const text = valuesText(groupsOf(key));
    if (text !== null) return { reason: 'hash', text: `${key}: ${text}` };
  }
  const hops = valuesText(groupsOf(route));
  return hops === null ? null : { reason: 'hops', text: `Its next hops differ: ${hops}` };
}
