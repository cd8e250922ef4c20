import type { RaftCore } from '../core/raft.ts';
import type { RaftMetrics } from '../metrics.ts';

/** What waits for an answer here. */
export interface Waiting {
  readonly proposals: number;
  readonly reads: number;
}

type GaugeName =
  | 'proposalsWaiting'
  | 'readsWaiting'
  | 'uncommittedBytes'
  | 'unsyncedEntries'
  | 'unappliedEntries';

/** Updates the metrics at a tick: the core's counts, and how full the queues are. Only changed values are written. */
export class Meter {
  readonly #core: Pick<RaftCore, 'state'>;
  readonly #metrics: RaftMetrics;
  readonly #counted = { electionsTotal: 0, electionsWonTotal: 0, quorumLossesTotal: 0 };
  readonly #gauges: Partial<Record<GaugeName, number>> = {};

  constructor(metrics: RaftMetrics, core: Pick<RaftCore, 'state'>) {
    this.#metrics = metrics;
    this.#core = core;
  }

  onTick(waiting: Waiting): void {
    const { counts, uncommittedBytes, log, commit, applied } = this.#core.state;
    this.#count('electionsTotal', counts.elections);
    this.#count('electionsWonTotal', counts.electionsWon);
    this.#count('quorumLossesTotal', counts.quorumLosses);
    this.#set('proposalsWaiting', waiting.proposals);
    this.#set('readsWaiting', waiting.reads);
    this.#set('uncommittedBytes', uncommittedBytes);
    this.#set('unsyncedEntries', log.lastIndex - log.stableIndex);
    this.#set('unappliedEntries', commit - applied);
  }

  #count(name: `${keyof RaftCore['state']['counts']}Total`, total: number): void {
    if (total !== this.#counted[name]) this.#metrics[name].inc(total - this.#counted[name]);
    this.#counted[name] = total;
  }

  #set(name: GaugeName, value: number): void {
    if (value !== this.#gauges[name]) this.#metrics[name].set(value);
    this.#gauges[name] = value;
  }
}
