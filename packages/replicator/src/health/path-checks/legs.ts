import type { Layout } from './layout.ts';
import type { Leg } from './messages.ts';
import type { NetworkTables, Route, RouteQuery, RouteResult } from './network.ts';
import { isRoute } from './path.ts';
import { mainTable } from './route-comparison.ts';
import { type Origin, type Part, partName, type Takeovers } from './takeovers.ts';

/** Of the ip rules for one table. */
const rulesMax = 16;

export interface LegInputs {
  readonly layout: Layout;
  readonly tables: NetworkTables;
  readonly takeovers: Pick<Takeovers, 'originOf'>;
}

/** One direction of a path, with all that a standby needs to judge a difference. */
export function describeLeg(
  query: RouteQuery,
  result: RouteResult,
  former: Route | undefined,
  inputs: LegInputs,
): Leg {
  if (!isRoute(result)) return { query, result, comesWith: null, ...(former && { former }) };
  const link = inputs.layout.links.get(result.hops[0]!.link);
  const linkName = partName.link(result.hops[0]!.link);
  const isVips = result.origin === 'connected' && link?.virtualNetworks.includes(result.network);
  const isRuled = inputs.tables.rules.some((it) => it.isVirtual && it.table === result.table);
  const ruled = isRuled ? 'rule' : null;
  return {
    query,
    result,
    comesWith: isVips ? 'vip' : ruled,
    linkOrigin: link?.isTunnel ? 'program' : inputs.takeovers.originOf(linkName),
    parts: partsOf(result, inputs),
    ...(former && { former }),
  };
}

/**
 * Whether it is the MASTER's own fault that a live flow takes another way. It is not if a program has chosen that way, or if a route that
 * comes with the role has overruled the former one.
 */
export function isOwnChange(former: Route, route: Route, inputs: LegInputs): boolean {
  if (former.origin === 'dynamic') return false;
  const isOverruled =
    route.table === former.table ? bitsOf(route) >= bitsOf(former) : route.table !== mainTable;
  const isGiven = ({ origin }: Part): boolean => origin !== 'standby' && origin !== 'later';
  return !isOverruled || !partsOf(route, inputs).some(isGiven);
}

/** The names of the ip rules that may have chosen this route. */
export function rulesOf(route: Route, inputs: LegInputs): string[] {
  const [, ...rules] = partsOf(route, inputs);
  return rules.map((it) => it.name);
}

/** @param rules from `rulesOf`, while the route was in use */
export function isRuleLost(rules: readonly string[], { tables }: LegInputs): boolean {
  const isPresent = (name: string): boolean =>
    tables.rules.some((it) => partName.rule(it) === name);
  return !rules.every(isPresent);
}

/** The kernel does not name the ip rule that has matched, so all rules for the route's table count. */
function partsOf(route: Route, { layout, tables, takeovers }: LegInputs): Part[] {
  const partOf = (name: string, origin: Origin | null): Part => ({
    name,
    origin: origin ?? takeovers.originOf(name),
  });
  const isOfFamily = (network: string): boolean =>
    network.includes(':') === route.network.includes(':');
  const rules = tables.rules.filter((it) => it.table === route.table && isOfFamily(it.from));
  return [
    partOf(partName.route(route), programOf(route, layout)),
    ...(route.table === mainTable ? [] : rules.slice(0, rulesMax)).map((it) =>
      partOf(partName.rule(it), it.isVirtual ? 'keepalived' : null),
    ),
  ];
}

function programOf({ origin, hops }: Route, layout: Layout): Origin | null {
  if (origin === 'keepalived') return origin;
  const isTunneled = layout.links.get(hops[0]!.link)?.isTunnel;
  return isTunneled || origin === 'dynamic' || origin === 'lease' ? 'program' : null;
}

function bitsOf({ network }: Route): number {
  return Number(network.split('/')[1]);
}
