import type { Promotion } from '../activity/promotion.ts';
import type { Readiness } from '../activity/readiness.ts';
import type { Applier } from '../apply/applier.ts';
import type { Room } from '../apply/room.ts';
import type { ReconcilerOptions } from '../options.ts';
import type { Clock, Consensus, Logger } from '../ports.ts';
import type { ExpectationComparison } from './expectation-comparison.ts';
import type { ReconcileResult, Reconciler } from './reconciler.ts';

export interface ReconcileScheduleDependencies {
  readonly reconciler: Reconciler;
  readonly expectations: ExpectationComparison;
  readonly applier: Applier;
  readonly room: Room;
  readonly consensus: Consensus;
  readonly promotion: Promotion;
  readonly readiness: Readiness;
  readonly gap: { readonly isOpen: boolean };
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether what the table lacks may leave this kernel (rule K10). */
  readonly mayClean: () => boolean;
  /** A round that something called for is done; those at a pace are not told. */
  readonly onRound: (result: ReconcileResult) => void;
}

export interface ReconcileScheduleOptions extends ReconcilerOptions {
  /** A quorum that was away for less was not lost: an election or a transfer of leadership takes some of it away. */
  readonly quorumLostMs: number;
}

/** The rounds that come at a pace, every few seconds on the active node. */
const background = 'background';

/** The active node's interval is a third of the shortest timeout. */
const activePausesMax = 2;

/** Least pause between two rounds for the sake of flows that had no room. */
const roomIntervalMs = 1_000;

/** When kernel and table are compared: at every event that may have parted them, and at a pace in the background. */
export class ReconcileSchedule {
  readonly #options: ReconcileScheduleOptions;
  readonly #dependencies: ReconcileScheduleDependencies;
  #lastMs = 0;
  #masterSinceMs: number | null = null;
  /** When this node was last anything but `addOnly`. */
  #otherModeMs = 0;
  /** Holds may be left in this kernel although it carries traffic. */
  #mayHaveHolds = true;
  /** null: never since the start. */
  #quorumSeenMs: number | null = null;
  /** No round has begun since the quorum was regained. */
  #isRegained = false;
  /** Rounds that have compared the flows, and are at the expectations or wait for their repairs. */
  #repairing = 0;
  #stopped = false;

  constructor(options: ReconcileScheduleOptions, dependencies: ReconcileScheduleDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** A round is due now; nobody waits for it. */
  request(reason: string): void {
    if (this.#stopped) return;
    const { clock, logger } = this.#dependencies;
    this.#lastMs = clock.nowMs();
    void this.run(reason).catch((error) =>
      logger.error({ err: error, reason }, 'reconcile failed'),
    );
  }

  /**
   * Runs one round with the truth where it is now, and resolves when its repairs are done.
   *
   * @returns false if nothing was compared, since neither side is the truth
   */
  async run(reason: string): Promise<boolean> {
    const { reconciler, expectations, promotion, applier, readiness, room, clock, onRound } =
      this.#dependencies;
    this.#isRegained = false;
    const { losses } = promotion;
    room.beginRound();
    const result = await reconciler.run(reason, 'repair');
    if (result === null) return false;
    this.#repairing += 1;
    try {
      // A flow that is created again has lost its expectations.
      if (result.truth === 'table') await applier.drained();
      if (result.truth !== 'none') await expectations.run(result.truth);
      // A sign of MASTER cuts a standby's round short.
      if (result.truth !== 'table' || applier.mode === 'standby') promotion.noteCompared(losses);
      await applier.drained();
    } finally {
      this.#repairing -= 1;
    }
    room.endRound();
    if (result.truth === 'table' && applier.mode === 'standby') applier.confirmLevel();
    this.#lastMs = clock.nowMs();
    if (reason !== background) onRound(result);
    readiness.check();
    return true;
  }

  /** Starts a round in the background if its time has come. */
  check(): void {
    const { reconciler, room, clock, mayClean } = this.#dependencies;
    this.#noteQuorum();
    if (reconciler.running) return;
    this.#endHolds();
    // Another round would find the same, and take the time of those repairs.
    if (this.#repairing > 0) return;
    const sinceMs = clock.nowMs() - this.#lastMs;
    if (sinceMs >= this.#intervalMs) this.request(background);
    else if (this.#isRegained && sinceMs >= this.#pauseMs) this.request('quorum regained');
    else if (sinceMs >= roomIntervalMs && room.hasRoomAgain) this.request('room');
    // What has ended would be the truth again if this node took over before.
    else if (reconciler.last?.isUnclean && mayClean()) this.request('cleaning');
  }

  /** The node was made MASTER; it may never become the active one. */
  noteMaster(isMaster: boolean): void {
    if (!isMaster) this.#masterSinceMs = null;
    else this.#masterSinceMs ??= this.#dependencies.clock.nowMs();
  }

  /** Rule K14: holds end where packets are seen, whoever holds the epoch. */
  #endHolds(): void {
    const { applier, clock, reconciler, logger } = this.#dependencies;
    if (applier.mode !== 'addOnly') {
      this.#mayHaveHolds = true;
      this.#otherModeMs = clock.nowMs();
      return;
    }
    if (!this.#mayHaveHolds || this.#masterSinceMs === null) return;
    const sinceMs = Math.max(this.#masterSinceMs, this.#otherModeMs);
    if (clock.nowMs() - sinceMs < this.#options.rearmAfterMasterMs) return;
    this.#mayHaveHolds = false;
    reconciler.run('master without an activation', 'endHolds').catch((error) => {
      logger.error({ err: error }, 'holds could not be ended, and are looked for again');
      this.#mayHaveHolds = true;
      this.#masterSinceMs &&= clock.nowMs();
    });
  }

  /**
   * With the quorum back, what happened meanwhile is compared; at a pace, since a node that loses it again and again for want of
   * CPU would have even less. Looks once.
   */
  #noteQuorum(): void {
    const { consensus, clock } = this.#dependencies;
    if (!consensus.status().quorum) return;
    const nowMs = clock.nowMs();
    const withoutMs = nowMs - (this.#quorumSeenMs ?? nowMs);
    this.#quorumSeenMs = nowMs;
    if (withoutMs >= this.#options.quorumLostMs) this.#isRegained = true;
  }

  /** Often enough on the active node to see timeouts renewed, and as seldom as that allows where a round takes long. */
  get #intervalMs(): number {
    const { intervalMs, activeIntervalMs, unfinishedIntervalMs } = this.#options;
    const { applier, reconciler, gap } = this.#dependencies;
    const { last } = reconciler;
    if (last?.isUnfinished || gap.isOpen)
      return Math.max(unfinishedIntervalMs, last?.durationMs ?? 0);
    if (applier.mode !== 'active') return intervalMs;
    // Longer, and a flow of which no packet tells would run out between two looks at it (rule K4).
    return Math.max(activeIntervalMs, Math.min(this.#pauseMs, activePausesMax * activeIntervalMs));
  }

  /** So many times as long as the round before that the rounds take little of the CPU, but no longer than in the background. */
  get #pauseMs(): number {
    const { intervalMs, pausePerRound } = this.#options;
    const { last } = this.#dependencies.reconciler;
    return Math.min(intervalMs, pausePerRound * (last?.durationMs ?? 0));
  }

  stop(): void {
    this.#stopped = true;
  }
}
