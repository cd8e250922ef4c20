import type { VrrpLine } from '@raftwall/keepalived';
import type { PriorityRule } from '@raftwall/keepalived/conf';
import type { VrrpPriority } from '@raftwall/replicator';

/** The track file as keepalived finds it. */
export interface TrackFileState {
  readonly value: number;
  readonly ageMs: number;
}

const priorityMax = 254;
/** The liveness script accepts 3 s, runs once a second, and fails after three runs. */
const freshMsMax = 3_000;
const riseMs = 1_500;
const fallMs = 4_000;
/** keepalived reports a new value of the track file at once, and passing priorities during a reload. */
const settleMs = 400;

/** Derives the results of the operator's checks from the priorities that keepalived reports, by taking raftwall's weights out. */
export class PriorityMeter {
  /** null if keepalived.conf is not known, or gives the track file no weight. */
  priority: VrrpPriority | null = null;
  #rule: PriorityRule | null = null;
  /** By instance. */
  readonly #reported = new Map<string, number>();
  #current: number | null = null;
  #last = { atMs: Number.NEGATIVE_INFINITY, value: 0, isFresh: false };
  /** Until then it is not certain which of our weights the reported priorities include. */
  #settledAtMs = 0;

  onLine({ subject, name, priority }: VrrpLine, nowMs: number): void {
    if (subject !== 'INSTANCE' || !this.#rule?.readyPriorities.has(name)) return;
    this.#reported.set(name, priority);
    this.#unsettle(nowMs + settleMs);
  }

  /** Call it twice a second. @param canTakeOver keepalived runs, and is not in FAULT */
  poll(rule: PriorityRule | null, file: TrackFileState, canTakeOver: boolean, nowMs: number): void {
    this.#rule = rule;
    this.#observe(file, nowMs);
    if (!rule?.hasWeightedChecks || !rule.notifiesPriority) {
      this.#reported.clear();
      this.#current = null;
    } else if (nowMs >= this.#settledAtMs) this.#current = this.#measure(rule);
    this.priority = null;
    if (rule === null || rule.fileWeight <= 0) return;
    const ready = clamped(Math.min(...rule.readyPriorities.values()));
    const current = canTakeOver ? (this.#current ?? ready) : 0;
    this.priority = { ready, current, weight: rule.fileWeight };
  }

  #observe({ value, ageMs }: TrackFileState, nowMs: number): void {
    const last = this.#last;
    const isFresh = Math.abs(ageMs) < freshMsMax;
    // The script may have failed while this process did not run.
    if (isFresh !== last.isFresh || nowMs - last.atMs >= freshMsMax) {
      this.#unsettle(nowMs + (isFresh ? riseMs : fallMs));
    }
    if (value !== last.value) this.#unsettle(nowMs + settleMs);
    this.#last = { atMs: nowMs, value, isFresh };
  }

  #unsettle(untilMs: number): void {
    this.#settledAtMs = Math.max(this.#settledAtMs, untilMs);
  }

  #measure({ readyPriorities, fileWeight, scriptWeight }: PriorityRule): number | null {
    const { value, isFresh } = this.#last;
    const ours = fileWeight * (value - 1) - (isFresh ? 0 : (scriptWeight ?? 0));
    const all = [...readyPriorities].map(([name, ready]) => {
      const reported = this.#reported.get(name);
      if (reported === undefined || reported === clamped(ready + ours)) return ready;
      // keepalived reports 1 for everything below, which must not read as a recovery.
      return reported > 1 ? reported - ours : Math.min(reported - ours, this.#current ?? ready);
    });
    return clamped(Math.min(...all));
  }
}

function clamped(priority: number): number {
  return Math.max(1, Math.min(priorityMax, priority));
}
