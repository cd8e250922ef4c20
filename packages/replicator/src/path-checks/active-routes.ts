import { Disputes, lastingMs } from './disputes.ts';
import type { Compared } from './findings.ts';
import type { Layout } from './layout.ts';
import type { Leg, MeasuredPath } from './messages.ts';
import type { NetworkTables, RouteResult } from './network.ts';
import { roundMs } from './pace.ts';
import { isRoute, type Path } from './path.ts';
import { PathSample, type PathSampleDependencies, type ScanInputs } from './path-sample.ts';
import { lostLegOf, routeName } from './route-comparison.ts';

/** In one round. */
const turnsMax = 64;
const disputedMax = 16;
/** Of the paths in turn, so many are looked up again. The others keep their results until a standby disputes them. */
const lookupsMax = 16;
const pathsMax = 1_024;
/** After a takeover, scripts get so long to add their routes here, and to remove them on the other firewall. */
const scriptsMs = 10_000;
/** The paths from before the takeover are checked for so long. */
const inheritedMs = 60_000;

interface Entry {
  readonly id: number;
  readonly path: Path;
  measured: MeasuredPath | null;
  measuredAtMs: number;
  /** When it last had both routes. */
  workedAtMs: number;
  sentAtMs: number;
  /** When a standby first and last routed it differently. */
  disputedSinceMs: number;
  disputedAtMs: number;
  /** By standby: when it last had the route that this firewall lacks. */
  readonly betterAtMs: Map<string, number>;
}

/** The active node's side of the route checks. It measures its paths in turn, for the standbys to compare. */
export class ActiveRoutes {
  readonly #node: string;
  readonly #dependencies: Omit<PathSampleDependencies, 'isDisputed'>;
  readonly #sample: PathSample;
  readonly #inherited: readonly Path[];
  readonly #sinceMs: number;
  readonly #disputes = new Disputes();
  #entries = new Map<Path, Entry>();
  #nextId = 0;

  constructor(
    node: string,
    dependencies: Omit<PathSampleDependencies, 'isDisputed'>,
    inherited: readonly Path[],
    nowMs: number,
  ) {
    this.#node = node;
    this.#dependencies = dependencies;
    this.#inherited = inherited;
    this.#sinceMs = nowMs;
    this.#sample = new PathSample({
      ...dependencies,
      isDisputed: (path) => Number.isFinite(this.#entries.get(path)?.disputedSinceMs),
    });
  }

  get paths(): Path[] {
    return [...this.#entries.keys()];
  }

  /** A path that was traced after a loss cannot name the route, and would repeat one that can. */
  get findings(): Compared[] {
    const { findings } = this.#disputes;
    const named = findings.filter(({ network }) => network !== null);
    return named.length > 0 ? named : findings;
  }

  /** Whether a difference is so young that it should be measured again soon. */
  hasNewDispute(nowMs: number): boolean {
    const isNew = ({ disputedSinceMs }: Entry): boolean =>
      disputedSinceMs <= nowMs && nowMs < disputedSinceMs + lastingMs.dynamic + roundMs;
    return [...this.#entries.values()].some(isNew);
  }

  /** Once a round. @param isUrgent a standby waits for the result */
  scan(inputs: ScanInputs, isUrgent: boolean, nowMs: number): void {
    const before = this.#entries;
    if (isUrgent) this.#sample.hurry();
    this.#sample.scan(inputs, nowMs);
    this.#disputes.expire(nowMs);
    // Only the old path still knows which route is missing.
    const lost = [...before.values()].filter(({ id }) => this.#disputes.has(id));
    const paths = new Set([
      ...lost.map(({ path }) => path),
      ...this.#sample.paths,
      ...(nowMs - this.#sinceMs < inheritedMs ? this.#inherited : []),
    ]);
    this.#entries = new Map();
    for (const path of [...paths].slice(0, pathsMax)) {
      const entry = before.get(path) ?? this.#newEntry(path);
      if (nowMs - entry.disputedAtMs > 2 * roundMs)
        entry.disputedSinceMs = Number.POSITIVE_INFINITY;
      this.#entries.set(path, entry);
    }
  }

  /** @param extent `turn` adds the paths that have waited longest to the disputed ones */
  measure(
    extent: 'disputed' | 'turn' | 'whole',
    layout: Layout,
    tables: NetworkTables,
    nowMs: number,
  ): MeasuredPath[] {
    const all = [...this.#entries.values()];
    const disputed = all.filter((it) => Number.isFinite(it.disputedSinceMs)).slice(0, disputedMax);
    const turns = { disputed: 0, turn: turnsMax, whole: pathsMax }[extent];
    const waiting = all.sort((a, b) => a.sentAtMs - b.sentAtMs).slice(0, turns);
    const stalest = waiting.toSorted((a, b) => a.measuredAtMs - b.measuredAtMs);
    const trusted = new Set(extent === 'turn' ? stalest.slice(lookupsMax) : []);
    return [...new Set([...disputed, ...waiting])].map((entry) => {
      const isTrusted = trusted.has(entry) && entry.disputedAtMs < entry.measuredAtMs;
      entry.sentAtMs = nowMs;
      if (isTrusted && entry.measured !== null && lostLegOf(entry.measured.legs) < 0)
        return entry.measured;
      const results = entry.path.measure(this.#dependencies.network);
      const legOf = (at: 0 | 1): Leg => ({
        query: entry.path.queries[at],
        result: results[at],
        comesWith: companionOf(results[at], layout, tables),
      });
      entry.measured = { id: entry.id, legs: [legOf(0), legOf(1)] };
      entry.measuredAtMs = nowMs;
      if (lostLegOf(entry.measured.legs) < 0) {
        entry.workedAtMs = nowMs;
        this.#disputes.settle(entry.id);
      }
      return entry.measured;
    });
  }

  /** A standby routes these paths differently. */
  onRoutes(
    peer: string,
    { worse, better }: { readonly worse: readonly number[]; readonly better: readonly number[] },
    layout: Layout,
    nowMs: number,
  ): void {
    const awaitsScripts = layout.additions.isOpenEnded && nowMs - this.#sinceMs < scriptsMs;
    const [differing, lost] = [new Set([...worse, ...better]), new Set(better)];
    for (const entry of this.#entries.values()) {
      if (!differing.has(entry.id)) continue;
      entry.disputedSinceMs = Math.min(entry.disputedSinceMs, nowMs);
      entry.disputedAtMs = nowMs;
      if (lost.has(entry.id) && !awaitsScripts) this.#noteLoss(entry, peer, nowMs);
    }
  }

  #noteLoss(
    { id, path, measured, betterAtMs, workedAtMs }: Entry,
    peer: string,
    nowMs: number,
  ): void {
    const lost = measured === null ? -1 : lostLegOf(measured.legs);
    if (lost < 0) return;
    betterAtMs.set(peer, nowMs);
    const route = path.routes?.[lost];
    const former = path.queries[1 - lost]!.link;
    const link = former ?? path.queries[lost]!.link ?? '';
    const place = former === null ? `for packets from ${link}` : `on ${link}`;
    const name = routeName(route?.network ?? path.queries[lost]!.destination);
    const finding: Compared = {
      state: 'fails',
      subject: 'route',
      interface: link,
      network: route?.network ?? null,
      message: `${this.#node} has no ${name} ${place}, but another firewall has one`,
      workedAtMs,
      worksOn: [...betterAtMs].filter(([, atMs]) => nowMs - atMs < 2 * roundMs).map(([it]) => it),
    };
    const waitMs = route?.origin === 'dynamic' ? lastingMs.dynamic : lastingMs.static;
    this.#disputes.note(id, finding, waitMs, nowMs);
  }

  #newEntry(path: Path): Entry {
    this.#nextId += 1;
    return {
      id: this.#nextId,
      path,
      measured: null,
      measuredAtMs: 0,
      workedAtMs: Number.NEGATIVE_INFINITY,
      sentAtMs: 0,
      disputedSinceMs: Number.POSITIVE_INFINITY,
      disputedAtMs: Number.NEGATIVE_INFINITY,
      betterAtMs: new Map(),
    };
  }
}

function companionOf(
  result: RouteResult,
  layout: Layout,
  { rules }: NetworkTables,
): Leg['comesWith'] {
  if (!isRoute(result)) return null;
  const link = layout.links.get(result.hops[0]!.link);
  if (result.origin === 'connected' && link?.virtualNetworks.includes(result.network)) return 'vip';
  return rules.some((it) => it.isVirtual && it.table === result.table) ? 'rule' : null;
}
