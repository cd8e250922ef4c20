import type { FlowFields } from '@raftwall/flow-table';
import { formatAddress } from '../../base/address.ts';
import type { Layout } from './layout.ts';
import type { Network, Route, RouteQuery, RouteResult } from './network.ts';

export type Pair<Item> = readonly [original: Item, reply: Item];

export function isRoute(result: RouteResult): result is Route {
  return typeof result === 'object';
}

/** Both directions take one route, as when an inside network has lost its own and falls to the default route. */
export function isHairpin([original, reply]: Pair<RouteResult>): boolean {
  if (!isRoute(original) || !isRoute(reply)) return false;
  return original.network === reply.network && original.table === reply.table;
}

export function isForwarded(results: Pair<RouteResult>): results is Pair<Route> {
  return results.every(isRoute) && !isHairpin(results);
}

/** The two directions of a flow. Conntrack records no interfaces, so each is taken to arrive where the other one leaves. */
export class Path {
  queries: Pair<RouteQuery>;
  /** As of the last time that both directions had a route. */
  routes: Pair<Route> | null;

  constructor(queries: Pair<RouteQuery>, routes: Pair<Route> | null = null) {
    this.routes = routes;
    this.queries = queries;
  }

  /** null unless this firewall routes the flow from one network to another, or lacks only the route of one direction. */
  static of(flow: FlowFields, mark: number, layout: Layout, network: Network): Path | null {
    const { family, protocol } = flow;
    const client = {
      address: formatAddress(family, flow.originalSource),
      port: flow.originalL4 >>> 16,
    };
    const server = { address: formatAddress(family, flow.replySource), port: flow.replyL4 >>> 16 };
    const queryOf = (from: typeof client, to: typeof client): RouteQuery => ({
      source: from.address,
      destination: to.address,
      link: layout.linkWith(from.address)?.name ?? null,
      mark,
      protocol,
      sourcePort: from.port,
      destinationPort: to.port,
    });
    const path = new Path([queryOf(client, server), queryOf(server, client)]);
    const results = path.measure(network);
    const hasLostRoute = results.some(isRoute) && results.includes('no-route');
    return isForwarded(results) || hasLostRoute ? path : null;
  }

  /** Asks the kernel, and follows a route that has moved to another interface. */
  measure(network: Network): Pair<RouteResult> {
    const lookUp = ([original, reply]: Pair<RouteQuery>): Pair<RouteResult> => [
      network.route(original),
      network.route(reply),
    ];
    let { queries } = this;
    let results = lookUp(queries);
    const moved = [arriving(queries[0], results[1]), arriving(queries[1], results[0])] as const;
    if (moved[0] !== queries[0] || moved[1] !== queries[1]) {
      queries = moved;
      results = lookUp(moved);
    }
    if (isForwarded(results)) {
      this.queries = queries;
      this.routes = results;
    }
    return results;
  }
}

function arriving(query: RouteQuery, opposite: RouteResult): RouteQuery {
  if (!isRoute(opposite) || opposite.hops.some(({ link }) => link === query.link)) return query;
  return { ...query, link: opposite.hops[0]!.link };
}
