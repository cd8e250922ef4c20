import type { ReplicatorCounters } from '../../base/metrics.ts';
import type { Problem } from '../../views/health.ts';
import type { NodeStatus } from '../../views/status.ts';
import { problem } from '../registry/problems.ts';
import { type Harm, harmCounters } from './harm-counters.ts';

/** A rise this close to a change of the cluster belongs to it. It may come first, because a dead member is detected late. */
const changeMs = 4_000;
/** Rules that a reload has flushed are installed again within this time. */
const repairMs = 1_000;
/** A reload may flush several times. Flushes that go on for longer, without such a pause, explain nothing. */
const reloadMsMax = 10_000;

interface Series {
  readonly isUsualAtReload: boolean;
  count: number;
  /** The rises that a change may still explain: one for each second, oldest first. */
  recentMs: number[];
  /** The last rise before those. */
  certainMs: number;
}

/** Turns rising counters of harm into problems. */
export class HarmWatch {
  readonly #watched = Object.entries(harmCounters).flatMap(([name, harm]) =>
    harm === null || typeof harm === 'string'
      ? []
      : { name: name as keyof ReplicatorCounters, harm, byLabel: new Map<string, Series>() },
  );
  #cluster = '';
  #changedAtMs = Number.NEGATIVE_INFINITY;
  #repairs = { count: 0, firstMs: 0, lastMs: Number.NEGATIVE_INFINITY };
  #reloadedAtMs = Number.NEGATIVE_INFINITY;

  /** Detects reloads of the ruleset. @param count how often the rules that hold packets were installed again */
  observeRepairs(count: number, nowMs: number): void {
    if (count === this.#repairs.count) return;
    const firstMs = nowMs - this.#repairs.lastMs > reloadMsMax ? nowMs : this.#repairs.firstMs;
    this.#repairs = { count, firstMs, lastMs: nowMs };
    if (nowMs - firstMs <= reloadMsMax) this.#reloadedAtMs = nowMs;
  }

  /** Detects failovers, elections and restarts. */
  observe({ term, quorum, groups, members }: NodeStatus, nowMs: number): void {
    const roles = members.map(({ reachable, vrrp }) => [reachable, vrrp]);
    const cluster = JSON.stringify([term, quorum, groups.map(({ active }) => active), roles]);
    if (cluster !== this.#cluster) this.#changedAtMs = nowMs;
    this.#cluster = cluster;
  }

  problems(node: string, counters: ReplicatorCounters, nowMs: number): Problem[] {
    return this.#watched.flatMap(({ name, harm, byLabel }) => {
      const { code, text, minutes = 1, harmlessLabels } = harm;
      const value = counters[name];
      if (value === 0) return [];
      const counts = Object.entries(typeof value === 'number' ? { '': value } : value);
      const labels = counts.flatMap(([label, count]) => {
        if (count === 0 || harmlessLabels?.includes(label)) return [];
        const series = byLabel.get(label) ?? {
          isUsualAtReload: label === harm.reloadLabel,
          count: 0,
          recentMs: [],
          certainMs: Number.NEGATIVE_INFINITY,
        };
        byLabel.set(label, series);
        return nowMs - this.#lastRiseMs(harm, series, count, nowMs) < minutes * 60_000 ? label : [];
      });
      const period = minutes === 1 ? 'minute' : `${minutes} minutes`;
      const found = `${node} ${text} in the last ${period}`;
      return labels.map((reason) =>
        reason === ''
          ? problem(code, node, `${found}.`)
          : problem(code, node, `${found} (${reason}).`, { reason }),
      );
    });
  }

  #lastRiseMs({ isUsualAtChange }: Harm, series: Series, count: number, nowMs: number): number {
    const isNoted = series.recentMs.some((atMs) => nowMs - atMs < 1_000);
    if (count > series.count && !isNoted) series.recentMs.push(nowMs);
    series.count = count;
    const unexplained = series.recentMs
      .filter((atMs) => !isUsualAtChange || Math.abs(atMs - this.#changedAtMs) > changeMs)
      .filter((atMs) => !series.isUsualAtReload || Math.abs(atMs - this.#reloadedAtMs) > changeMs);
    series.certainMs = unexplained.findLast((atMs) => nowMs - atMs > changeMs) ?? series.certainMs;
    series.recentMs = unexplained.filter((atMs) => atMs > series.certainMs);
    const waitMs = series.isUsualAtReload ? repairMs : 0;
    return series.recentMs.findLast((atMs) => nowMs - atMs >= waitMs) ?? series.certainMs;
  }
}
