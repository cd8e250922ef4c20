import type { CaptureParts } from '../capture/capture.ts';
import type { ExpectationComparison } from './expectation-comparison.ts';
import type { Promotion } from './promotion.ts';
import type { ReconcileResult, Reconciler } from './reconciler.ts';
import { resyncText } from './resync-text.ts';

interface Context extends CaptureParts {
  readonly reconciler: Reconciler;
  readonly expectations: ExpectationComparison;
  readonly promotion: Promotion;
}

/** The rounds that come at a pace, every few seconds on the active node. */
const background = 'background';

/** The active node's interval is a third of the shortest timeout. */
const activePausesMax = 2;

/** A standby must report a stream's keepalive before the active node lets it expire, and gives its NAT port away. */
const reportsPerTimeout = 5;
/** Least pause between two rounds for the sake of flows that had no room. */
const roomIntervalMs = 1_000;

/** A round may request the next one, and that of a small table takes no time. */
const pauseMsMin = 50;

/** When kernel and table are compared: at every event that may have parted them, and at a pace in the background. */
export class ReconcileSchedule {
  readonly #context: Context;
  #lastMs = 0;
  /** Since when the node is MASTER and not active; null while it is not. Infinite once the extended timeouts are ended. */
  #forwardingSinceMs: number | null = null;
  /** The reason of a round that is due after the pause; null: none is. */
  #due: string | null = null;
  /** Rounds that have compared the flows, and are at the expectations or wait for their repairs. */
  #repairing = 0;
  #stopped = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** A round is due now; nobody waits for it. */
  request(reason: string): void {
    if (this.#stopped) return;
    const { clock, logger } = this.#context;
    this.#lastMs = clock.nowMs();
    void this.run(reason).catch((error) => logger.error({ err: error, reason }, 'A resync failed'));
  }

  /** A round is due after the usual pause. A node that keeps losing its quorum for lack of CPU must not spend more of it. */
  requestSoon(reason: string): void {
    this.#due = reason;
  }

  /**
   * Runs one resync, and resolves when its repairs are done.
   *
   * @returns false if nothing was compared, since neither kernel nor table is authoritative
   */
  async run(reason: string): Promise<boolean> {
    const { reconciler, expectations, promotion, applier, room, clock, dispatch } = this.#context;
    this.#due = null;
    const { losses } = promotion;
    room.beginRound();
    const result = await reconciler.run(reason, 'repair');
    if (result === null) return false;
    this.#repairing += 1;
    try {
      // A flow that is created again has lost its expectations.
      if (result.truth === 'table') await applier.drained();
      if (result.truth !== 'none') await expectations.run(result.truth);
      if (result.isValid()) promotion.noteCompared(losses);
      await applier.drained();
    } finally {
      this.#repairing -= 1;
    }
    this.#lastMs = clock.nowMs();
    room.endRound();
    reconciler.confirm(result);
    if (result.truth === 'table' && result.isValid()) applier.confirmLevel();
    if (reason !== background) this.#announce(result);
    dispatch({ kind: 'poll' });
    return true;
  }

  /** Starts a round in the background if its time has come. */
  check(isMaster: boolean): void {
    const { reconciler, room, clock, mayClean } = this.#context;
    this.#endHolds(isMaster);
    if (reconciler.running) return;
    // Another round would find the same, and take the time of those repairs.
    if (this.#repairing > 0) return;
    const sinceMs = clock.nowMs() - this.#lastMs;
    if (this.#isBackgroundDue(sinceMs)) this.request(background);
    else if (this.#due !== null && sinceMs >= this.#pauseMs) this.request(this.#due);
    else if (sinceMs >= roomIntervalMs && room.hasRoomAgain) this.request('room');
    // Closed flows would return to the log if this node took over first.
    else if (reconciler.last?.isUnclean && mayClean()) this.request('cleaning');
  }

  #announce(result: ReconcileResult): void {
    const { events, group } = this.#context;
    const { reason, created, updated, deleted } = result;
    const [message, durationMs] = [resyncText(result), Math.round(result.durationMs)];
    events.add('reconcile', message, { reason, created, updated, deleted, durationMs, group });
  }

  /** A kernel that sees the packets needs no extended timeouts, whichever node owns the epoch. */
  #endHolds(isMaster: boolean): void {
    const { applier, clock, reconciler, logger } = this.#context;
    if (!isMaster || applier.mode !== 'addOnly') {
      this.#forwardingSinceMs = null;
      return;
    }
    this.#forwardingSinceMs ??= clock.nowMs();
    if (
      clock.nowMs() - this.#forwardingSinceMs <
      this.#context.options.reconciler.rearmAfterMasterMs
    )
      return;
    this.#forwardingSinceMs = Number.POSITIVE_INFINITY;
    reconciler.run('master without an activation', 'endHolds').catch((error) => {
      logger.error({ err: error }, 'Could not reset the extended timeouts; trying again');
      this.#forwardingSinceMs &&= clock.nowMs();
    });
  }

  /** The active node has to see a timeout renewed before it runs out elsewhere. Without such flows it resyncs as rarely as a standby. */
  #isBackgroundDue(sinceMs: number): boolean {
    const { intervalMs, activeIntervalMs, unfinishedIntervalMs } = this.#context.options.reconciler;
    const { applier, reconciler, hasGap, isForwarding } = this.#context;
    const { last } = reconciler;
    if (last?.isUnfinished || hasGap()) {
      return sinceMs >= Math.max(unfinishedIntervalMs, last?.durationMs ?? 0);
    }
    const pauseMs = Math.min(this.#pauseMs, activePausesMax * activeIntervalMs);
    const isPaused = sinceMs < Math.max(activeIntervalMs, pauseMs);
    const reportMs = Math.max(
      unfinishedIntervalMs,
      last?.durationMs ?? 0,
      (1_000 * applier.hold.timeouts.udpStreamSeconds) / reportsPerTimeout,
    );
    if (applier.mode !== 'active')
      return sinceMs >= intervalMs || ((!isPaused || sinceMs >= reportMs) && isForwarding());
    if (isPaused) return false;
    return sinceMs >= intervalMs || !reconciler.isAtRest;
  }

  /** So many times as long as the round before that the rounds take little of the CPU, but no longer than in the background. */
  get #pauseMs(): number {
    const { intervalMs, pausePerRound } = this.#context.options.reconciler;
    const { last } = this.#context.reconciler;
    return Math.min(intervalMs, Math.max(pauseMsMin, pausePerRound * (last?.durationMs ?? 0)));
  }

  stop(): void {
    this.#stopped = true;
    this.#context.expectations.poll.stop();
  }
}
