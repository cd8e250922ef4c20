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

/**
 * The active node's pause between two resyncs is at most this many times `activeIntervalMs`. That interval is at most about a third of the
 * shortest conntrack timeout, so a resync sees that packets have renewed a flow before its old timeout runs out.
 */
const activePausesMax = 2;

/**
 * A standby that forwards resyncs this many times per UDP stream timeout. The standby must report a stream's keepalive before the active
 * node lets the stream expire and gives its NAT port away.
 */
const reportsPerTimeout = 5;
/** The least pause before a resync that retries the flows for which the kernel had no capacity. */
const roomIntervalMs = 1_000;

/** The least pause between two resyncs. A resync may request the next one, and with a small table they would otherwise run in a busy loop. */
const pauseMsMin = 50;

/** Decides when a resync runs: after each incident that may have made the kernel and the table differ, and periodically in the background. */
export class ResyncSchedule {
  readonly #context: Context;
  #lastMs = 0;
  /** Since when the node has been MASTER without being active, or null. Infinite once `#endExtensions` has started its resync. */
  #forwardingSinceMs: number | null = null;
  /** The reason of a resync that is due after the pause; null if none is. */
  #due: string | null = null;
  #stopped = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Starts a resync now, and does not wait for its result. */
  request(reason: string, purpose: Purpose = 'repair', isPeriodic = false): void {
    if (this.#stopped) return;
    const { resync, clock, logger } = this.#context;
    this.#lastMs = clock.nowMs();
    this.#due = null;
    void resync
      .run(reason, purpose, isPeriodic)
      .catch((error) => logger.error({ err: error, reason }, 'A resync failed'));
  }

  /** Requests a resync after the usual pause. A node that keeps losing its quorum for lack of CPU must not resync at once each time. */
  requestSoon(reason: string): void {
    this.#due = reason;
  }

  /** Starts a resync in the background if one is due. */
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
    // A standby's kernel may have entries of ended flows that the table lacks. They are deleted as soon as that is allowed, because this
    // node would log them again if it became active first.
    else if (this.#isCleaningDue) this.request('cleaning');
  }

  get #isCleaningDue(): boolean {
    const { resync, mayClean } = this.#context;
    if (!resync.last?.isUnclean) return false;
    return mayClean() || (resync.hasCopiesLeft && mayDeleteCopies(this.#context));
  }

  /**
   * A standby sees no packets, so it gives its entries extended timeouts, and resets them when it becomes active. This resets them on a
   * MASTER that has not become active within `rearmAfterMasterMs`, as without a quorum. Its kernel sees the packets, so normal timeouts are
   * enough.
   */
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

  /**
   * Whether the periodic resync is due. The active node resyncs more often, because it must log a renewed timeout before the old one runs
   * out on the other nodes. If no flow is near its expiry and no event has come, the active node resyncs as rarely as a standby.
   */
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

  /**
   * The pause after a resync. The pause is a multiple of that resync's duration, so that resyncs take little CPU, but at most `intervalMs`.
   */
  get #pauseMs(): number {
    const { intervalMs, pausePerRound } = this.#context.options.resync;
    const { last } = this.#context.resync;
    return Math.min(intervalMs, Math.max(pauseMsMin, pausePerRound * (last?.durationMs ?? 0)));
  }

  stop(): void {
    this.#stopped = true;
  }
}
