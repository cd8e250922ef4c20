import type { PathFinding } from './findings.ts';
import type { Layout, LocalLink } from './layout.ts';
import type { Leg, PlannedLink } from './messages.ts';
import type { Route, RouteResult } from './network.ts';
import { isForwarded, isHairpin, isRoute, type Pair } from './path.ts';

const mainTable = 254;

/** An interface of the active node, and the standby's to the same network. */
export interface Counterpart {
  readonly planned: PlannedLink;
  readonly link: LocalLink | undefined;
}

export interface ComparisonInputs {
  readonly node: string;
  readonly active: string;
  readonly layout: Layout;
  /** By the active node's name. */
  readonly counterparts: ReadonlyMap<string, Counterpart>;
  /** The networks whose routes no script adds. */
  readonly permanent: ReadonlySet<string>;
}

/** A gateway of the standby where the active node has another one. */
export interface OwnGateway {
  readonly link: string;
  readonly address: string;
  readonly reference: string;
}

export type RouteComparison =
  | {
      readonly kind: 'equal';
      readonly present: readonly string[];
      readonly gateways: readonly OwnGateway[];
    }
  | { readonly kind: 'worse'; readonly finding: PathFinding }
  | { readonly kind: 'better' | 'unknown' };

/** Compares how a standby routes both directions of a flow with how the active node does. It is a pure function. */
export function compareRoutes(
  legs: Pair<Leg>,
  own: Pair<RouteResult>,
  inputs: ComparisonInputs,
): RouteComparison {
  const theirs = [legs[0].result, legs[1].result] as const;
  if (!isForwarded(theirs)) return { kind: isBetter(legs, own, inputs) ? 'better' : 'unknown' };
  const directions = ([0, 1] as const).map((at) => ({
    ...legs[at],
    route: theirs[at],
    own: own[at],
  }));
  const differing = directions.filter((it) => !isSameWay(it, inputs));
  // `rp_filter` refuses one direction when the other has no route, so a refusal is the cause only by itself.
  const missing = differing.filter((it) => it.own !== 'refused' || isVirtual(it, inputs));
  const findings = [
    ...(missing.length > 0 ? missing : differing)
      .filter((it) => !isVirtual(it, inputs))
      .map((it) => routeFinding(it, directions, inputs)),
    ...directions.flatMap((it) => (differing.includes(it) ? [] : mtuFinding(it, inputs))),
  ];
  const finding = findings.find((it) => it.state === 'fails') ?? findings[0];
  if (finding !== undefined) return { kind: 'worse', finding };
  const same = directions.filter((it) => !differing.includes(it));
  return {
    kind: 'equal',
    present: same.map((it) => it.route.network),
    gateways: same.flatMap(ownGatewayOf),
  };
}

/** The direction whose route the active node has lost; -1 if it has both. A refusal may be an operator's blackhole, so it does not count. */
export function lostLegOf(legs: Pair<Leg>): number {
  const isLooped = isHairpin([legs[0].result, legs[1].result]);
  return legs.findIndex(({ result }, at) => {
    if (!isRoute(result)) return result === 'no-route';
    return isLooped && !result.hops.some(({ link }) => link === legs[1 - at]!.query.link);
  });
}

export function routeName(network: string): string {
  if (!network.endsWith('/0')) return `route to ${network}`;
  return network.includes(':') ? 'IPv6 default route' : 'default route';
}

interface Direction extends Leg {
  /** The active node's. */
  readonly route: Route;
  readonly own: RouteResult;
}

/** The standby still routes the flow through the interface that the active node had. */
function isBetter(
  legs: Pair<Leg>,
  own: Pair<RouteResult>,
  { counterparts }: ComparisonInputs,
): boolean {
  const lost = lostLegOf(legs);
  if (lost < 0 || !isForwarded(own)) return false;
  const former = legs[1 - lost]!.query.link;
  // If the route was gone before its first check, any interface that carries traffic will do. One for management will not.
  const wanted = former === null ? [...counterparts.values()] : [counterparts.get(former)];
  return own[lost]!.hops.some(({ link }) => wanted.some((it) => it?.link?.name === link));
}

/** Each firewall may have its own gateway for a route. With another route, it has to be the same gateway. */
function isSameWay({ route, own }: Direction, { counterparts }: ComparisonInputs): boolean {
  if (!isRoute(own)) return false;
  const isSameRoute = own.network === route.network && own.table === route.table;
  return route.hops.some(({ link, gateway }) =>
    own.hops.some(
      (it) =>
        it.link === counterparts.get(link)?.link?.name && (isSameRoute || it.gateway === gateway),
    ),
  );
}

/** keepalived adds the route at a takeover. */
function isVirtual(
  { route, comesWith }: Direction,
  { layout, counterparts }: ComparisonInputs,
): boolean {
  if (comesWith === 'rule') return layout.additions.hasRules;
  if (comesWith !== 'vip') return layout.virtualRoutes.has(route.network);
  // If the standby has that network already, the VIP changes nothing.
  const link = counterparts.get(route.hops[0]!.link)?.link;
  return link?.isUp === true && !link.networks.includes(route.network);
}

/** Tunnels and the bridges of containers often exist on one firewall only. */
function isOptional({ planned, link }: Counterpart): boolean {
  if (link === undefined) return true;
  if (link.kind === 'ethernet' || planned.vips.length > 0) return false;
  return !link.isUp || !link.networks.some((it) => planned.networks.includes(it));
}

function whyUntested(
  { route, own }: Direction,
  all: readonly Direction[],
  inputs: ComparisonInputs,
): string | null {
  const { active, counterparts, layout, permanent } = inputs;
  const optional = all.map((it) => counterparts.get(it.route.hops[0]!.link)!).find(isOptional);
  if (optional !== undefined) return `only ${active} has ${optional.planned.name} set up`;
  if (own === 'unknown') return 'the kernel names no next hop';
  if (isRoute(own) && own.origin === 'dynamic') return 'its routing daemon has chosen another way';
  const mayCome = layout.additions.isOpenEnded && !permanent.has(route.network);
  return mayCome ? 'it is missing, but a script may add it at a takeover' : null;
}

function routeFinding(
  direction: Direction,
  all: readonly Direction[],
  inputs: ComparisonInputs,
): PathFinding {
  const { node, counterparts } = inputs;
  const { network, hops } = direction.route;
  const name = counterparts.get(hops[0]!.link)?.link?.name ?? hops[0]!.link;
  const place = { subject: 'route', interface: name, network } as const;
  const doubt = whyUntested(direction, all, inputs);
  if (doubt === null)
    return {
      ...place,
      state: 'fails',
      ...(direction.own === 'refused' && { rejected: true }),
      message: differenceText(direction, inputs),
    };
  const message = `${node} has an untested ${routeName(network)} on ${name}: ${doubt}`;
  return { ...place, state: 'untested', message };
}

function differenceText(
  { query, route, own }: Direction,
  { node, active }: ComparisonInputs,
): string {
  const mark = query.mark === 0 ? '' : ` with the mark 0x${query.mark.toString(16)}`;
  const packets = `packets from ${query.source} to ${query.destination}${mark}`;
  const right = `${active} uses its ${wayText(route)}`;
  if (isRoute(own)) return `${node} sends ${packets} by its ${wayText(own)}, but ${right}`;
  if (own === 'no-route') return `${node} has no route for ${packets}, but ${right}`;
  return `${node} rejects ${packets} that arrive on ${query.link}, but ${right}`;
}

function wayText({ network, hops, table }: Route): string {
  const { link, gateway } = hops[0]!;
  const via = gateway === null ? '' : ` via ${gateway}`;
  const rule = table === mainTable ? '' : ` (ip rule for table ${table})`;
  return `${routeName(network)}${via} on ${link}${rule}`;
}

/** Open sessions keep their segment size, so only a smaller MTU harms them. */
function mtuFinding({ route, own }: Direction, { node, active }: ComparisonInputs): PathFinding[] {
  if (!isRoute(own) || own.mtu >= route.mtu) return [];
  const { link } = own.hops[0]!;
  const message = `${node} forwards with the MTU ${own.mtu} on ${link}, but ${active} with ${route.mtu}`;
  return [{ state: 'fails', subject: 'mtu', interface: link, network: null, message }];
}

function ownGatewayOf({ route, own }: Direction): OwnGateway[] {
  if (!isRoute(own)) return [];
  const [{ link, gateway }, reference] = [own.hops[0]!, route.hops[0]!.gateway];
  const isShared = route.hops.some((it) => it.gateway === gateway);
  return gateway === null || reference === null || isShared
    ? []
    : [{ link, address: gateway, reference }];
}
