import { canonicalPrefix, parsePrefix } from '@raftwall/daemon/config';
import {
  all,
  KeepalivedConfError,
  type KeepalivedSource,
  type Statement,
  type VrrpInstance,
} from '@raftwall/daemon/keepalived-conf';
import { overlap } from '@raftwall/daemon/setup';

type Instances = readonly VrrpInstance[];

/** Instances that move together, and the `select` of their traffic group. */
export interface Selection {
  readonly instances: Instances;
  readonly select: { readonly prefixes: readonly string[] } | { readonly zones: readonly number[] };
}

/** The addresses whose traffic comes to the MASTER of some instances. */
interface Reach {
  readonly instances: Instances;
  /** The VIPs and NAT pools, which match flows with NAT to them. */
  readonly hosts: readonly string[];
  /** The same, with the whole network of each VIP. */
  readonly networks: readonly string[];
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
export function selectionsOf(
  units: readonly Instances[],
  source: KeepalivedSource,
  areTogether: boolean,
): readonly Selection[] {
  const reaches = units.map((it) => reachOf(it, source));
  const gateway = gatewayOf(reaches, areTogether);
  const others = reaches.filter((it) => it !== gateway);
  const selections = others.map((own): Selection => {
    const isShared = reaches.some((it) => it !== own && touch(it.networks, own.networks));
    const prefixes = isShared ? own.hosts : own.networks;
    const { name, place } = own.instances[0]!;
    const rival = others.find((it) => it !== own && touch(it.hosts, prefixes))?.instances[0];
    if (prefixes.length > 0 && !rival) return { instances: own.instances, select: { prefixes } };
    const cause = rival
      ? `its addresses overlap with those of ${rival.name}`
      : 'it has only link-local VIPs, and no NAT pool as a blackhole in virtual_routes';
    const problem = `${name} moves by itself, but its flows cannot be told apart: ${cause}. Give it its own pool, or put the instances into one sync group`;
    throw new KeepalivedConfError(problem, place);
  });
  if (gateway === undefined) return selections;
  return [...selections, { instances: gateway.instances, select: { zones: [0] } }];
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

function reachOf(instances: Instances, { top }: KeepalivedSource): Reach {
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
    const prefixes = new Set([...texts, ...pools].flatMap((it) => canonicalPrefix(it) ?? []));
    return [...prefixes].filter((it) => !touch([it], linkLocal));
  };
  return { instances, hosts: usable(vips.map((it) => it.split('/')[0]!)), networks: usable(vips) };
}

function touch(left: readonly string[], right: readonly string[]): boolean {
  return left.some((a) => right.some((b) => overlap(parsePrefix(a)!, parsePrefix(b)!)));
}
