import type { PathFinding } from './findings.ts';
import type { Layout, LocalLink } from './layout.ts';
import type { Leg, PlannedLink } from './messages.ts';
import type { Route, RouteResult } from './network.ts';
import { isForwarded, isHairpin, isRoute, type Pair } from './path.ts';
import { type Gap, type Part, partName, stateOfGap, type Takeovers } from './takeovers.ts';

export const mainTable = 254;

/** An interface of the active node, and the standby's to the same network. */
export interface Counterpart {
  readonly planned: PlannedLink;
  readonly link: LocalLink | undefined;
}

export interface ComparisonInputs {
  readonly node: string;
  readonly active: string;
  readonly layout: Layout;
  /** By the name that the interface has on the active node. */
  readonly counterparts: ReadonlyMap<string, Counterpart>;
  /** The standby's interfaces whose networks have carried traffic, under this or the previous active node. */
  readonly usedLinks: ReadonlySet<string>;
  readonly takeovers: Pick<Takeovers, 'ownOrigin' | 'isLeftover'>;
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
      /** The names of the active node's routes and ip rules that the standby has too. */
      readonly present: readonly string[];
      readonly gateways: readonly OwnGateway[];
    }
  | {
      readonly kind: 'worse';
      /** null if the standby's last takeover has proven the path. */
      readonly finding: PathFinding | null;
      /** What the standby lacks, but may get at a takeover. Empty if the path counts as failed. */
      readonly gaps: readonly Gap[];
    }
  /** The standby still has the route that the active node has lost. */
  | { readonly kind: 'better'; readonly kept: Route }
  | { readonly kind: 'unknown' };

/** Compares how a standby routes both directions of a flow with how the active node does. It is a pure function. */
export function compareRoutes(
  legs: Pair<Leg>,
  own: Pair<RouteResult>,
  inputs: ComparisonInputs,
): RouteComparison {
  const theirs = [legs[0].result, legs[1].result] as const;
  const kept = keptRouteOf(legs, own, inputs);
  if (kept !== null && !inputs.takeovers.isLeftover(kept)) return { kind: 'better', kept };
  if (!isForwarded(theirs) || kept !== null) return { kind: 'unknown' };
  const directions = ([0, 1] as const).map((at) => ({
    ...legs[at],
    route: theirs[at],
    own: own[at],
  }));
  const same = directions.filter((it) => isSameWay(it.route, it.own, inputs));
  const judged = directions.filter((it) => !same.includes(it)).map((it) => judge(it, inputs));
  // `rp_filter` refuses one direction when the other has no route. So a refusal is reported only if there is no other cause.
  const causes = judged.filter((it) => it.own !== 'refused' || it.state !== 'fails');
  const lacking = (causes.length > 0 ? causes : judged).filter((it) => it.gap !== null);
  const findings = [
    ...lacking.flatMap((it) => routeFinding(it, inputs)),
    ...same.flatMap((it) => mtuFinding(it, inputs)),
  ];
  const failure = findings.find((it) => it.state === 'fails');
  if (failure !== undefined) return { kind: 'worse', finding: failure, gaps: [] };
  if (lacking.length > 0)
    return { kind: 'worse', finding: findings[0] ?? null, gaps: lacking.map((it) => it.gap!) };
  return {
    kind: 'equal',
    present: same.flatMap(({ parts = [] }) => parts.map((it) => it.name)),
    gateways: same.flatMap(ownGatewayOf),
  };
}

/**
 * The index of the direction whose route the active node has lost or changed, or -1. A route that refuses packets does not
 * count, because it may be a deliberate blackhole.
 */
export function lostLegOf(legs: Pair<Leg>): number {
  const isLooped = isHairpin([legs[0].result, legs[1].result]);
  return legs.findIndex(({ result, former }, at) => {
    if (former !== undefined) return true;
    if (!isRoute(result)) return result === 'no-route';
    return isLooped && !result.hops.some(({ link }) => link === legs[1 - at]!.query.link);
  });
}

export function routeName(network: string): string {
  if (!network.endsWith('/0')) return `route to ${network}`;
  return network.includes(':') ? 'IPv6 default route' : 'default route';
}

interface Direction extends Leg {
  /** The active node's route. `own` is the standby's. */
  readonly route: Route;
  readonly own: RouteResult;
}

interface JudgedDirection extends Direction {
  readonly state: PathFinding['state'] | 'works';
  /** Why it is untested. */
  readonly untestedCause: string;
  /** What the standby lacks. Null if keepalived.conf declares the route, so that it comes with a takeover. */
  readonly gap: Gap | null;
}

/** If the active node has lost or changed a route: the standby's route, provided that it still goes the former way. */
function keptRouteOf(
  legs: Pair<Leg>,
  own: Pair<RouteResult>,
  inputs: ComparisonInputs,
): Route | null {
  const lost = lostLegOf(legs);
  const [leg, route] = [legs[lost], own[lost]];
  if (leg === undefined || route === undefined || !isRoute(route)) return null;
  if (leg.former !== undefined) return isSameWay(leg.former, route, inputs) ? route : null;
  const { counterparts, usedLinks } = inputs;
  const former = legs[1 - lost]!.query.link;
  // The former interface is unknown if the route was gone before its first check. Any interface that carries traffic then counts, which
  // excludes a default route through a management network.
  const isWanted = route.hops.some(({ link }) =>
    former === null ? usedLinks.has(link) : link === counterparts.get(former)?.link?.name,
  );
  return isForwarded(own) && isWanted ? route : null;
}

/**
 * Whether both use the same interface. Routes with the same destination and table may have different gateways, but other routes
 * may not.
 */
function isSameWay(route: Route, own: RouteResult, { counterparts }: ComparisonInputs): boolean {
  return isRoute(own) && leadAlike(route, own, (link) => counterparts.get(link)?.link?.name);
}

/** @param rightName gives the name that `right` has for an interface of `left` */
export function leadAlike(
  left: Route,
  right: Route,
  rightName: (link: string) => string | undefined = (it) => it,
): boolean {
  const isSameRoute = right.network === left.network && right.table === left.table;
  return left.hops.some(({ link, gateway }) =>
    right.hops.some((it) => it.link === rightName(link) && (isSameRoute || it.gateway === gateway)),
  );
}

/** Whether keepalived would add the route to the standby at a takeover. */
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

/**
 * Judges a direction that the standby routes differently. It fails only if none of the interface, route or ip rules that the
 * active node uses could still arrive at a takeover.
 */
function judge(direction: Direction, inputs: ComparisonInputs): JudgedDirection {
  const { active, counterparts, layout, takeovers } = inputs;
  const { route, own, linkOrigin = 'unseen' } = direction;
  if (isVirtual(direction, inputs))
    return { ...direction, state: 'works', untestedCause: '', gap: null };
  const { planned, link } = counterparts.get(route.hops[0]!.link)!;
  const { name } = link ?? planned;
  const unseen: Part = { name: partName.route(route), origin: 'unseen' };
  const parts = link?.isUp
    ? (direction.parts ?? [unseen])
    : [{ name: partName.link(name), origin: linkOrigin }];
  const gap = { names: parts.map((it) => it.name), link: name, network: route.network };
  const states = parts.map((it) =>
    stateOfGap(takeovers.ownOrigin(it.name), it.origin, layout.additions.isWhole),
  );
  const unproven = (untestedCause: string): JudgedDirection => ({
    ...direction,
    state: states.includes('works') ? 'works' : 'untested',
    untestedCause,
    gap,
  });
  if (own === 'unknown') return unproven('the kernel names no next hop');
  if (isRoute(own) && own.origin === 'dynamic')
    return unproven('its routing daemon has chosen another way');
  const part = parts[states.findIndex((it) => it !== 'fails')];
  if (part === undefined) return { ...direction, state: 'fails', untestedCause: '', gap };
  const lack = link?.isUp ? 'it is missing' : `only ${active} has ${planned.name} set up`;
  return unproven(`${lack}, and ${originText(part, active)}`);
}

function originText({ origin }: Part, active: string): string {
  if (origin === 'program') return `${active} has it from a routing daemon, a lease or a tunnel`;
  return origin === 'unseen'
    ? `raftwalld did not see how ${active} got it`
    : 'it comes with the MASTER role';
}

function routeFinding(direction: JudgedDirection, inputs: ComparisonInputs): PathFinding[] {
  const { state, untestedCause, gap, route, own } = direction;
  const place = { subject: 'route', interface: gap!.link, network: route.network } as const;
  if (state === 'works') return [];
  if (state === 'untested') {
    const message = `${inputs.node} has an untested ${routeName(route.network)} on ${gap!.link}: ${untestedCause}`;
    return [{ ...place, state, message }];
  }
  const message = differenceText(direction, inputs);
  return [{ ...place, state, ...(own === 'refused' && { rejected: true }), message }];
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

export function wayText({ network, hops, table }: Route): string {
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
