import { canonicalPrefix, parsePrefix } from '@raftwall/daemon/config';
import { overlap } from '@raftwall/daemon/setup';
import {
  all,
  KeepalivedConfError,
  type KeepalivedSource,
  type Statement,
  type VrrpInstance,
} from '@raftwall/keepalived/conf';
import { type Route, routeIn } from './routes.ts';

type Instances = readonly VrrpInstance[];

/** Instances that move together, and the `select` of their traffic group. */
interface Selection {
  readonly instances: Instances;
  readonly select: { readonly prefixes: readonly string[] } | { readonly zones: readonly number[] };
}

export interface Division {
  readonly selections: readonly Selection[];
  /** A flow can enter at one unit's MASTER, and its replies at another's. */
  readonly isAsymmetric: boolean;
}

/** The addresses whose traffic comes to the MASTER of some instances. */
interface Reach {
  readonly instances: Instances;
  /** The VIPs and NAT pools, which match flows with NAT to them. */
  readonly hosts: readonly string[];
  /** The same, with the whole network of each VIP. */
  readonly networks: readonly string[];
  /** The networks of the VIPs that have other hosts. */
  readonly segments: readonly string[];
  /** Those of the machine and of the instances. */
  readonly routes: readonly Route[];
}

/** No flow has such a VIP: it is only a next hop. */
const linkLocal = ['169.254.0.0/16', 'fe80::/10'];
/** A route that leads nowhere announces a NAT pool. */
const poolRoute = /^(blackhole|unreachable|prohibit|local)$/;

/**
 * Divides the flows between several units. A gateway comes last, and gets every flow that the others do not select.
 * @param areTogether The units have the same priority and state, so they are not an active/active setup.
 * @throws {KeepalivedConfError} If nothing tells the flows of a unit apart.
 */
export function divisionOf(
  units: readonly Instances[],
  source: KeepalivedSource,
  routes: readonly Route[],
  areTogether: boolean,
): Division {
  const reaches = units.map((it) => reachOf(it, source, routes));
  const gateway = gatewayOf(reaches, areTogether);
  const others = reaches.filter((it) => it !== gateway);
  const selections = others.map((own): Selection => {
    const prefixes = prefixesOf(own, reaches);
    const { name, place } = own.instances[0]!;
    const rival = others.find((it) => it !== own && touch(it.hosts, prefixes))?.instances[0];
    if (prefixes.length > 0 && !rival) return { instances: own.instances, select: { prefixes } };
    const cause = rival
      ? `its addresses overlap with those of ${rival.name}`
      : 'it has only link-local VIPs, and no NAT pool as a blackhole in virtual_routes';
    const problem = `${name} moves by itself, but its flows cannot be told apart: ${cause}. Give it its own pool, or put the instances into one sync group`;
    throw new KeepalivedConfError(problem, place);
  });
  if (gateway) selections.push({ instances: gateway.instances, select: { zones: [0] } });
  const isCrossed = reaches.some((a) => reaches.some((b) => haveOwnSegments(a, b)));
  return { selections, isAsymmetric: isCrossed && !areTogether };
}

/** The networks that only this unit has, those behind routers in them, and its addresses in the shared ones. */
function prefixesOf(own: Reach, reaches: readonly Reach[]): readonly string[] {
  const foreign = reaches.flatMap((it) => (it === own ? [] : it.networks));
  const networks = own.networks.filter((it) => !touch([it], foreign));
  const behind = (segments: readonly string[]): string[] =>
    [...new Set(reaches.flatMap(({ routes }) => routes))].flatMap(({ prefix, via }) =>
      via !== null && touch([via], segments) ? prefix : [],
    );
  const taken = [...foreign, ...behind(foreign)];
  const remote = behind(networks).filter((it) => !touch([it], taken));
  return [
    ...new Set([...networks, ...remote, ...own.hosts.filter((it) => !touch([it], networks))]),
  ];
}

/** Whether each is the gateway of a network that the other lacks, in one address family. */
function haveOwnSegments(a: Reach, b: Reach): boolean {
  const familiesOf = (own: Reach, other: Reach): boolean[] =>
    own.segments.filter((it) => !touch([it], other.networks)).map((it) => it.includes(':'));
  const theirs = familiesOf(b, a);
  return familiesOf(a, b).some((it) => theirs.includes(it));
}

/** The unit in the most networks, if the others only add VIPs to those networks or are usually on the same firewall. */
function gatewayOf(reaches: readonly Reach[], areTogether: boolean): Reach | undefined {
  const checkCount = ({ instances }: Reach): number => instances[0]!.checks.length;
  const [widest, ...others] = reaches.toSorted(
    (a, b) => b.networks.length - a.networks.length || checkCount(a) - checkCount(b),
  ) as [Reach, ...Reach[]];
  if (areTogether) return others.find(({ networks }) => networks.length === 0) ?? widest;
  const isInside = ({ networks }: Reach): boolean =>
    networks.length < widest.networks.length &&
    networks.every((it) => touch([it], widest.networks));
  return others.every(isInside) ? widest : undefined;
}

function reachOf(instances: Instances, { top }: KeepalivedSource, routes: readonly Route[]): Reach {
  const blocks = all(top, 'vrrp_instance').filter(({ words }) =>
    instances.some(({ name }) => name === words[0]),
  );
  const entries = (...lists: readonly string[]): readonly Statement[] =>
    blocks.flatMap(({ body }) => all(body, ...lists)).flatMap(({ body }) => body);
  const pools = entries('virtual_routes').flatMap(({ keyword, words }) => {
    const route = [keyword, ...words].filter((it) => it !== 'to');
    const type = route.findIndex((it) => poolRoute.test(it));
    return type < 0 ? [] : (route[type + 1] ?? []);
  });
  const vips = entries('virtual_ipaddress', 'virtual_ipaddress_excluded').map((it) => it.keyword);
  const usable = (texts: readonly string[]): readonly string[] => {
    const prefixes = new Set(texts.flatMap((it) => canonicalPrefix(it) ?? []));
    return [...prefixes].filter((it) => !touch([it], linkLocal));
  };
  const networks = usable(vips).map((it) => networkOf(it, routes));
  const own = entries('virtual_routes').flatMap((it) =>
    routeIn([it.keyword, ...it.words].join(' ')),
  );
  return {
    instances,
    hosts: usable([...vips.map((it) => it.split('/')[0]!), ...pools]),
    networks: usable([...networks, ...pools]),
    segments: networks.filter((it) => !isHost(it)),
    routes: [...routes, ...own],
  };
}

/** A VIP without a prefix length is in the network of its interface. */
function networkOf(vip: string, routes: readonly Route[]): string {
  if (!isHost(vip)) return vip;
  const around = routes.filter(({ prefix, via }) => via === null && touch([prefix], [vip]));
  const bits = ({ prefix }: Route): number => parsePrefix(prefix)!.bits;
  return around.sort((a, b) => bits(b) - bits(a))[0]?.prefix ?? vip;
}

function isHost(prefix: string): boolean {
  const { bits, bytes } = parsePrefix(prefix)!;
  return bits === 8 * bytes.length;
}

function touch(left: readonly string[], right: readonly string[]): boolean {
  return left.some((a) => right.some((b) => overlap(parsePrefix(a)!, parsePrefix(b)!)));
}
