import type { Compared } from './findings.ts';
import type { Leg, MeasuredPath } from './messages.ts';
import type { Network, RouteQuery } from './network.ts';
import { isForwarded, isRoute, type Pair, Path } from './path.ts';
import {
  type ComparisonInputs,
  compareRoutes,
  type OwnGateway,
  type RouteComparison,
} from './route-comparison.ts';
import { lastingMs, RouteMismatches } from './route-mismatches.ts';
import { type Gap, partName } from './takeovers.ts';

/** The active node sends each of its paths more often than this. */
const forgetMs = 40_000;
const pathsMax = 4_096;

interface KnownPath {
  /** With this firewall's names of the interfaces. */
  readonly queries: Pair<RouteQuery>;
  readonly legs: Pair<Leg>;
  readonly comparison: RouteComparison;
  readonly atMs: number;
}

/** Checks a standby's routes against the paths of one active node. */
export class StandbyRoutes {
  readonly #network: Network;
  readonly #known = new Map<number, KnownPath>();
  readonly #mismatches = new RouteMismatches();

  constructor(network: Network) {
    this.#network = network;
  }

  get isPending(): boolean {
    return this.#mismatches.isPending;
  }

  get findings(): Compared[] {
    const untested = this.#comparisons.flatMap((it) =>
      it.kind === 'worse' && it.finding?.state === 'untested'
        ? { ...it.finding, worksOn: new Map() }
        : [],
    );
    return [...this.#mismatches.findings, ...untested];
  }

  get gaps(): Gap[] {
    return [...this.#known.values()].flatMap(({ queries, comparison }) => {
      const hasRoute = (): boolean => queries.every((it) => this.#network.route(it) !== 'no-route');
      return comparison.kind === 'worse' ? comparison.gaps.map((it) => ({ ...it, hasRoute })) : [];
    });
  }

  get ownGateways(): OwnGateway[] {
    return this.#comparisons.flatMap((it) => (it.kind === 'equal' ? it.gateways : []));
  }

  /** The paths that it could not route. After a takeover it would not find them by itself. */
  get unrouted(): Path[] {
    return [...this.#known.values()].flatMap(({ queries, legs, comparison }) => {
      const routes = [legs[0].result, legs[1].result] as const;
      return comparison.kind === 'worse' && isForwarded(routes) ? new Path(queries, routes) : [];
    });
  }

  get #comparisons(): RouteComparison[] {
    return [...this.#known.values()].map((it) => it.comparison);
  }

  /** @returns the ids of the paths that differ, and the names of the parts that are present */
  compare(
    paths: readonly MeasuredPath[],
    inputs: ComparisonInputs,
    nowMs: number,
  ): { readonly worse: number[]; readonly better: number[]; readonly present: string[] } {
    const found = { worse: [] as number[], better: [] as number[], present: [] as string[] };
    const localQuery = ({ query }: Leg): RouteQuery => ({
      ...query,
      link: inputs.counterparts.get(query.link ?? '')?.link?.name ?? null,
    });
    // The plan may still be on its way.
    const isPlanned = ({ result }: Leg): boolean =>
      !isRoute(result) || result.hops.every(({ link }) => inputs.counterparts.has(link));
    const kept = new Set(
      this.#comparisons.flatMap((it) => (it.kind === 'better' ? partName.route(it.kept) : [])),
    );
    for (const { id, legs } of paths.filter((it) => it.legs.every(isPlanned))) {
      const queries = [localQuery(legs[0]), localQuery(legs[1])] as const;
      const own = [this.#network.route(queries[0]), this.#network.route(queries[1])] as const;
      let comparison = compareRoutes(legs, own, inputs);
      if (comparison.kind === 'better') kept.add(partName.route(comparison.kept));
      // The active node has traced this path after its loss, so it does not know the right way.
      const isAfterLoss = own.some((it) => isRoute(it) && kept.has(partName.route(it)));
      if (comparison.kind === 'worse' && isAfterLoss) comparison = { kind: 'unknown' };
      if (this.#known.size < pathsMax)
        this.#known.set(id, { queries, legs, comparison, atMs: nowMs });
      if (comparison.kind === 'better') {
        found.better.push(id);
        found.present.push(partName.route(comparison.kept));
      }
      if (comparison.kind === 'equal') found.present.push(...comparison.present);
      if (comparison.kind === 'worse' && comparison.finding?.state === 'fails') {
        found.worse.push(id);
        this.#mismatches.note(
          id,
          { ...comparison.finding, worksOn: new Map([[inputs.active, nowMs]]) },
          waitMsOf(legs),
          nowMs,
        );
      } else this.#mismatches.settle(id);
    }
    return found;
  }

  expire(nowMs: number): void {
    this.#mismatches.expire(nowMs);
    for (const [id, it] of this.#known) if (nowMs - it.atMs >= forgetMs) this.#known.delete(id);
  }
}

function waitMsOf(legs: Pair<Leg>): number {
  const isDynamic = legs.some(({ result }) => isRoute(result) && result.origin === 'dynamic');
  return isDynamic ? lastingMs.dynamic : lastingMs.static;
}
