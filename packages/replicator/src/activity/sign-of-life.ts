import { CommandKind, encodeCommand } from '../command/command.ts';
import { countBy, type ReplicatorCounters } from '../metrics.ts';
import type { Clock, Consensus } from '../ports.ts';

export interface SignOfLifeOptions {
  readonly node: string;
  readonly group: string;
  readonly aliveIntervalMs: number;
  /** The leader releases the epoch of a holder that it has not heard of for so long (rule A3). */
  readonly holderLostMs: number;
}

export interface SignOfLifeDependencies {
  readonly consensus: Consensus;
  readonly clock: Clock;
  readonly counters: ReplicatorCounters;
  /** The epoch that this node holds as active node, or 0. */
  readonly activeEpoch: () => number;
}

/** Rule K9: an active node that has nothing else to commit says that it lives. */
export class SignOfLife {
  readonly #options: SignOfLifeOptions;
  readonly #dependencies: SignOfLifeDependencies;
  #lastMs = 0;
  #proposing = false;

  constructor(options: SignOfLifeOptions, dependencies: SignOfLifeDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Looks once whether it is time. */
  check(): void {
    const epoch = this.#dependencies.activeEpoch();
    const sinceMs = this.#dependencies.clock.nowMs() - this.#lastMs;
    if (epoch > 0 && sinceMs >= this.#intervalMs) this.give(epoch);
  }

  /** Somebody waits for it: it is due at the next look. */
  hurry(): void {
    this.#lastMs = Number.NEGATIVE_INFINITY;
  }

  /** Says it at once. */
  give(epoch: number): void {
    this.note();
    if (this.#proposing) return;
    this.#proposing = true;
    const { consensus, counters } = this.#dependencies;
    const { group, node } = this.#options;
    const command = encodeCommand({ kind: CommandKind.alive, group, epoch, node });
    const given: Promise<unknown> = consensus.isGuest
      ? consensus.submit(command)
      : consensus.propose(command);
    void given
      .catch(() => countBy(counters.retries, 'alive'))
      .finally(() => {
        this.#proposing = false;
      });
  }

  /** Without storage it answers no heartbeat, and nothing else tells the leader that it still writes (rule V4). */
  get #intervalMs(): number {
    const { aliveIntervalMs, holderLostMs } = this.#options;
    return this.#dependencies.consensus.isGuest ? holderLostMs / 3 : aliveIntervalMs;
  }

  /** A batch says it as well. */
  note(): void {
    this.#lastMs = this.#dependencies.clock.nowMs();
  }
}
