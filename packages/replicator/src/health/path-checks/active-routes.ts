import { type Compared, evidenceMs } from './findings.ts';
import type { Layout } from './layout.ts';
import { describeLeg, isOwnChange, isRuleLost, type LegInputs, rulesOf } from './legs.ts';
import type { MeasuredPath } from './messages.ts';
import type { NetworkTables, NextHop, Route } from './network.ts';
import { roundMs } from './pace.ts';
import { isForwarded, type Pair, type Path } from './path.ts';
import { PathSample, type PathSampleDependencies, type ScanInputs } from './path-sample.ts';
import { leadAlike, lostLegOf, routeName, wayText } from './route-comparison.ts';
import { lastingMs, RouteMismatches } from './route-mismatches.ts';
import type { Takeovers } from './takeovers.ts';

/** In one round. */
const turnsMax = 64;
const mismatchedMax = 16;
/** Of the paths in turn, so many are looked up again. The others keep their results until a standby reports a mismatch. */
const lookupsMax = 16;
const pathsMax = 1_024;
/** The paths from before the takeover are checked for so long. */
const inheritedMs = 60_000;

export interface ActiveRoutesDependencies extends Omit<PathSampleDependencies, 'isMismatched'> {
  readonly takeovers: Pick<Takeovers, 'originOf'>;
}

interface Entry {
  readonly id: number;
  readonly path: Path;
  measured: MeasuredPath | null;
  measuredAtMs: number;
  /** When it last had both routes. */
  workedAtMs: number;
  /** The routes from before this firewall changed its answer, until no standby has them either. */
  former: Pair<Route> | null;
  /** The ip rules of both routes, while the firewall forwarded the path. */
  rules: Pair<readonly string[]>;
  changedAtMs: number;
  sentAtMs: number;
  /** When a standby first and last routed it differently. */
  mismatchedSinceMs: number;
  mismatchedAtMs: number;
  /** By standby: the last measurement after which it had the route that this firewall lacks. */
  readonly betterAtMs: Map<string, number>;
}

/** The active node's side of the route checks. It measures its paths in turn, for the standbys to compare. */
export class ActiveRoutes {
  /** How often a path with an ip rule was newly refused. Only the kernel's tables show whether that rule is gone. */
  refusals = 0;
  readonly #node: string;
  readonly #dependencies: ActiveRoutesDependencies;
  readonly #sample: PathSample;
  readonly #inherited: readonly Path[];
  readonly #sinceMs: number;
  readonly #mismatches = new RouteMismatches();
  #entries = new Map<Path, Entry>();
  #nextId = 0;

  constructor(
    node: string,
    dependencies: ActiveRoutesDependencies,
    inherited: readonly Path[],
    nowMs: number,
  ) {
    this.#node = node;
    this.#dependencies = dependencies;
    this.#inherited = inherited;
    this.#sinceMs = nowMs;
    this.#sample = new PathSample({
      ...dependencies,
      isMismatched: (path) => Number.isFinite(this.#entries.get(path)?.mismatchedSinceMs),
    });
  }

  get usedHops(): NextHop[] {
    return [...this.#entries.values()].flatMap(({ path, former }) => [
      ...[...(path.routes ?? []), ...(former ?? [])].flatMap((it) => it.hops),
      ...path.queries.flatMap(({ link }) => (link === null ? [] : { link, gateway: null })),
    ]);
  }

  /** A path that was traced after a loss cannot name the route, and would repeat one that can. */
  get findings(): Compared[] {
    const { findings } = this.#mismatches;
    const named = findings.filter(({ network }) => network !== null);
    return named.length > 0 ? named : findings;
  }

  /** Whether a difference is so young that it should be measured again soon. */
  hasNewMismatch(nowMs: number): boolean {
    const isNew = ({ mismatchedSinceMs }: Entry): boolean =>
      mismatchedSinceMs <= nowMs && nowMs < mismatchedSinceMs + lastingMs.dynamic + roundMs;
    return [...this.#entries.values()].some(isNew);
  }

  /** Once a round. @param isUrgent a standby waits for the result */
  scan(inputs: ScanInputs, isUrgent: boolean, nowMs: number): void {
    const before = this.#entries;
    if (isUrgent) this.#sample.hurry();
    this.#sample.scan(inputs, nowMs);
    this.#mismatches.expire(nowMs);
    // Only the old path still knows which route is missing.
    const lost = [...before.values()].filter(({ id }) => this.#mismatches.has(id));
    const paths = new Set([
      ...lost.map(({ path }) => path),
      ...this.#sample.paths,
      ...(nowMs - this.#sinceMs < inheritedMs ? this.#inherited : []),
    ]);
    this.#entries = new Map();
    for (const path of [...paths].slice(0, pathsMax)) {
      const entry = before.get(path) ?? this.#newEntry(path);
      if (nowMs - entry.mismatchedAtMs > 2 * roundMs)
        entry.mismatchedSinceMs = Number.POSITIVE_INFINITY;
      this.#entries.set(path, entry);
    }
  }

  /** @param extent `turn` adds the paths that have waited longest to those with a mismatch */
  measure(
    extent: 'mismatched' | 'turn' | 'whole',
    layout: Layout,
    tables: NetworkTables,
    nowMs: number,
  ): MeasuredPath[] {
    const all = [...this.#entries.values()];
    const mismatched = all
      .filter((it) => Number.isFinite(it.mismatchedSinceMs))
      .slice(0, mismatchedMax);
    const turns = { mismatched: 0, turn: turnsMax, whole: pathsMax }[extent];
    const waiting = all.sort((a, b) => a.sentAtMs - b.sentAtMs).slice(0, turns);
    const stalest = waiting.toSorted((a, b) => a.measuredAtMs - b.measuredAtMs);
    const trusted = new Set(extent === 'turn' ? stalest.slice(lookupsMax) : []);
    return [...new Set([...mismatched, ...waiting])].map((entry) => {
      const isTrusted = trusted.has(entry) && entry.mismatchedAtMs < entry.measuredAtMs;
      entry.sentAtMs = nowMs;
      if (isTrusted && entry.measured !== null && lostLegOf(entry.measured.legs) < 0)
        return entry.measured;
      return this.#measure(entry, { layout, tables, ...this.#dependencies }, nowMs);
    });
  }

  /** A standby routes these paths differently. */
  onRoutes(
    peer: string,
    { worse, better }: { readonly worse: readonly number[]; readonly better: readonly number[] },
    nowMs: number,
  ): void {
    const [differing, lost] = [new Set([...worse, ...better]), new Set(better)];
    for (const entry of this.#entries.values()) {
      if (!differing.has(entry.id)) continue;
      entry.mismatchedSinceMs = Math.min(entry.mismatchedSinceMs, nowMs);
      entry.mismatchedAtMs = nowMs;
      if (lost.has(entry.id)) this.#noteLoss(entry, peer, nowMs);
    }
  }

  #measure(entry: Entry, inputs: LegInputs, nowMs: number): MeasuredPath {
    const { id, path } = entry;
    const before = entry.former ?? (Number.isFinite(entry.workedAtMs) ? path.routes : null);
    const results = path.measure(this.#dependencies.network);
    const isAgreed = nowMs - Math.max(entry.changedAtMs, ...entry.betterAtMs.values()) > evidenceMs;
    const isSettled = entry.former !== null && isAgreed;
    const formerOf = (at: 0 | 1): Route | undefined => {
      if (before === null || isSettled) return undefined;
      // Without its rule, a packet may meet the `unreachable` route that keeps it out of the main table.
      if (results[at] === 'refused')
        return isRuleLost(entry.rules[at], inputs) ? before[at] : undefined;
      if (!isForwarded(results)) return undefined;
      const isChanged = !leadAlike(before[at], results[at]);
      return isChanged && isOwnChange(before[at], results[at], inputs) ? before[at] : undefined;
    };
    const legs = [
      describeLeg(path.queries[0], results[0], formerOf(0), inputs),
      describeLeg(path.queries[1], results[1], formerOf(1), inputs),
    ] as const;
    const isNewlyRefused = (at: 0 | 1): boolean =>
      results[at] === 'refused' &&
      entry.measured?.legs[at].result !== 'refused' &&
      entry.rules[at].length > 0;
    if (isNewlyRefused(0) || isNewlyRefused(1)) this.refusals += 1;
    if (isForwarded(results))
      entry.rules = [rulesOf(results[0], inputs), rulesOf(results[1], inputs)];
    else if (isSettled) entry.rules = [[], []];
    if (entry.former === null) entry.changedAtMs = nowMs;
    entry.former = legs.some((it) => it.former) ? before : null;
    entry.measured = { id, legs };
    entry.measuredAtMs = nowMs;
    if (lostLegOf(legs) < 0) {
      entry.workedAtMs = nowMs;
      this.#mismatches.settle(id);
    }
    return entry.measured;
  }

  #noteLoss(entry: Entry, peer: string, nowMs: number): void {
    const { id, path, measured, betterAtMs, workedAtMs } = entry;
    const lost = measured === null ? -1 : lostLegOf(measured.legs);
    if (lost < 0) return;
    betterAtMs.set(peer, entry.measuredAtMs);
    const { former, query } = measured!.legs[lost]!;
    const route = former ?? path.routes?.[lost];
    const formerLink = former?.hops[0]?.link ?? path.queries[1 - lost]!.link;
    const link = formerLink ?? query.link ?? '';
    const place = formerLink === null ? `for packets from ${link}` : `on ${link}`;
    const loss = former
      ? `no longer sends packets from ${query.source} to ${query.destination} by its ${wayText(former)}, but another firewall does`
      : `has no ${routeName(route?.network ?? query.destination)} ${place}, but another firewall has one`;
    const finding: Compared = {
      state: 'fails',
      subject: 'route',
      interface: link,
      network: route?.network ?? null,
      message: `${this.#node} ${loss}`,
      workedAtMs,
      worksOn: betterAtMs,
    };
    const waitMs = route?.origin === 'dynamic' ? lastingMs.dynamic : lastingMs.static;
    this.#mismatches.note(id, finding, waitMs, nowMs);
  }

  #newEntry(path: Path): Entry {
    this.#nextId += 1;
    return {
      id: this.#nextId,
      path,
      measured: null,
      measuredAtMs: 0,
      workedAtMs: Number.NEGATIVE_INFINITY,
      former: null,
      rules: [[], []],
      changedAtMs: 0,
      sentAtMs: 0,
      mismatchedSinceMs: Number.POSITIVE_INFINITY,
      mismatchedAtMs: Number.NEGATIVE_INFINITY,
      betterAtMs: new Map(),
    };
  }
}
