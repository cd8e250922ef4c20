import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import type { Purpose, Resync } from './resync.ts';
import { mayDeleteCopies } from './standby-scan.ts';

interface Context
  extends Pick<
    GroupContext,
    | 'clock'
    | 'consensus'
    | 'group'
    | 'hasGap'
    | 'isForwarding'
    | 'isReady'
    | 'logger'
    | 'mayClean'
    | 'options'
    | 'room'
    | 'state'
  > {
  readonly applier: Applier;
  readonly resync: Resync;
}

/** The active node's interval is a third of the shortest timeout. */
const activePausesMax = 2;

/** A standby must report a stream's keepalive before the active node lets it expire, and gives its NAT port away. */
const reportsPerTimeout = 5;
/** Least pause between two rounds for the sake of flows that had no room. */
const roomIntervalMs = 1_000;

/** A round may request the next one, and that of a small table takes no time. */
const pauseMsMin = 50;

/** When kernel and table are compared: at every event that may have parted them, and at a pace in the background. */
export class ResyncSchedule {
  readonly #context: Context;
  #lastMs = 0;
  /** Since when the node is MASTER and not active; null while it is not. Infinite once the extended timeouts are ended. */
  #forwardingSinceMs: number | null = null;
  /** The reason of a round that is due after the pause; null: none is. */
  #due: string | null = null;
  #stopped = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** A round is due now; nobody waits for it. */
  request(reason: string, purpose: Purpose = 'repair', isPeriodic = false): void {
    if (this.#stopped) return;
    const { resync, clock, logger } = this.#context;
    this.#lastMs = clock.nowMs();
    this.#due = null;
    void resync
      .run(reason, purpose, isPeriodic)
      .catch((error) => logger.error({ err: error, reason }, 'A resync failed'));
  }

  /** A round is due after the usual pause. A node that keeps losing its quorum for lack of CPU must not spend more of it. */
  requestSoon(reason: string): void {
    this.#due = reason;
  }

  /** Starts a round in the background if its time has come. */
  check(isMaster: boolean): void {
    const { resync, room, clock } = this.#context;
    this.#endExtensions(isMaster);
    if (resync.progress !== null) return;
    const sinceMs = clock.nowMs() - Math.max(this.#lastMs, resync.endedAtMs);
    if (this.#isBackgroundDue(sinceMs)) {
      const isPeriodic = this.#due === null;
      this.request(
        'background',
        isPeriodic && !resync.needsDump ? 'partial' : 'repair',
        isPeriodic,
      );
    } else if (this.#due !== null && sinceMs >= this.#pauseMs) this.request(this.#due);
    else if (sinceMs >= roomIntervalMs && room.refused && room.capacity) this.request('room');
    // Closed flows would return to the log if this node took over first.
    else if (this.#isCleaningDue) this.request('cleaning');
  }

  get #isCleaningDue(): boolean {
    const { resync, mayClean } = this.#context;
    if (!resync.last?.isUnclean) return false;
    return mayClean() || (resync.hasCopiesLeft && mayDeleteCopies(this.#context));
  }

  /** A kernel that sees the packets needs no extended timeouts, whichever node owns the epoch. */
  #endExtensions(isMaster: boolean): void {
    const { applier, clock, resync, logger, options } = this.#context;
    if (!isMaster || applier.mode !== 'addOnly') {
      this.#forwardingSinceMs = null;
      return;
    }
    this.#forwardingSinceMs ??= clock.nowMs();
    if (clock.nowMs() - this.#forwardingSinceMs < options.resync.rearmAfterMasterMs) return;
    this.#forwardingSinceMs = Number.POSITIVE_INFINITY;
    resync.run('master without an activation', 'endExtensions').catch((error) => {
      logger.error({ err: error }, 'Could not reset the extended timeouts; trying again');
      this.#forwardingSinceMs &&= clock.nowMs();
    });
  }

  /** The active node has to see a timeout renewed before it runs out elsewhere. Without such flows it resyncs as rarely as a standby. */
  #isBackgroundDue(sinceMs: number): boolean {
    const { intervalMs, activeIntervalMs, unfinishedIntervalMs } = this.#context.options.resync;
    const { applier, resync, hasGap, isForwarding } = this.#context;
    const { last } = resync;
    if (last?.isUnfinished || hasGap()) {
      return sinceMs >= Math.max(unfinishedIntervalMs, last?.durationMs ?? 0);
    }
    const pauseMs = Math.min(this.#pauseMs, activePausesMax * activeIntervalMs);
    const isPaused = sinceMs < Math.max(activeIntervalMs, pauseMs);
    const reportMs = Math.max(
      unfinishedIntervalMs,
      last?.durationMs ?? 0,
      (1_000 * applier.timeouts.ofKernel.udpStreamSeconds) / reportsPerTimeout,
    );
    if (applier.mode !== 'active')
      return sinceMs >= intervalMs || ((!isPaused || sinceMs >= reportMs) && isForwarding());
    if (isPaused) return false;
    return (sinceMs >= intervalMs && resync.needsDump) || !resync.isAtRest;
  }

  /** So many times as long as the round before that the rounds take little of the CPU, but no longer than in the background. */
  get #pauseMs(): number {
    const { intervalMs, pausePerRound } = this.#context.options.resync;
    const { last } = this.#context.resync;
    return Math.min(intervalMs, Math.max(pauseMsMin, pausePerRound * (last?.durationMs ?? 0)));
  }

  stop(): void {
    this.#stopped = true;
  }
}
