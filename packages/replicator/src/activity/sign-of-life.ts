import { CaptureState, CommandKind, encodeCommand } from '../command/command.ts';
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
  readonly capture: { readonly oldestUncommittedMs: number };
  /** Whether the kernel may have flows that capture has missed. */
  readonly hasGap: () => boolean;
  /** The epoch that this node holds as active node, or 0. */
  readonly activeEpoch: () => number;
  /** The newest `FlowCounts` of this epoch as JSON, or the empty text. */
  readonly coverage: () => string;
}

/** The active node's heartbeat in the log (rule K9). It also reports whether the log has the flows of its kernel (rule V1). */
export class SignOfLife {
  readonly #options: SignOfLifeOptions;
  readonly #dependencies: SignOfLifeDependencies;
  #lastMs = 0;
  /** A heartbeat is due as soon as the flows captured before this time are committed; null: none is due. */
  #dueSinceMs: number | null = null;
  #proposing = 0;

  constructor(options: SignOfLifeOptions, dependencies: SignOfLifeDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Looks once whether it is time. */
  check(): void {
    const { activeEpoch, clock, consensus } = this.#dependencies;
    if (activeEpoch() === 0 || this.#proposing > 0) return;
    const nowMs = clock.nowMs();
    if (nowMs - this.#lastMs >= this.#intervalMs) this.#dueSinceMs ??= nowMs;
    if (this.#dueSinceMs === null) return;
    const hasNews = this.#state !== CaptureState.unknown && consensus.status().quorum;
    if (hasNews || consensus.isGuest) this.give();
  }

  /** A member waits for a heartbeat. */
  hurry(): void {
    this.#dueSinceMs = this.#dependencies.clock.nowMs();
    this.check();
  }

  /** Proposes a heartbeat at once, if this node is active. */
  give(): void {
    const { consensus, counters, clock, activeEpoch, coverage } = this.#dependencies;
    const [epoch, capture, nowMs] = [activeEpoch(), this.#state, clock.nowMs()];
    if (epoch === 0) return;
    this.#lastMs = nowMs;
    const isPostponed = capture === CaptureState.unknown && !consensus.isGuest;
    this.#dueSinceMs = isPostponed ? (this.#dueSinceMs ?? nowMs) : null;
    const { group, node } = this.#options;
    const kind = CommandKind.alive;
    const command = encodeCommand({ kind, group, epoch, node, capture, coverage: coverage() });
    const given: Promise<unknown> = consensus.isGuest
      ? consensus.submit(command)
      : consensus.propose(command);
    this.#proposing += 1;
    void given
      .catch(() => {
        countBy(counters.retries, 'alive');
        this.#dueSinceMs ??= nowMs;
      })
      .finally(() => {
        this.#proposing -= 1;
      });
  }

  get #state(): number {
    const { hasGap, capture, clock } = this.#dependencies;
    if (hasGap()) return CaptureState.gap;
    const waitedMs = this.#dueSinceMs === null ? 0 : clock.nowMs() - this.#dueSinceMs;
    return capture.oldestUncommittedMs <= waitedMs ? CaptureState.complete : CaptureState.unknown;
  }

  /** Without storage it answers no heartbeat, and nothing else tells the leader that it still writes (rule V4). */
  get #intervalMs(): number {
    const { aliveIntervalMs, holderLostMs } = this.#options;
    return this.#dependencies.consensus.isGuest ? holderLostMs / 3 : aliveIntervalMs;
  }
}
