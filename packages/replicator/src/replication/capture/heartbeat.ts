import { countBy } from '../../base/metrics.ts';
import { Alarm, readEvents } from '../../base/tasks.ts';
import { CaptureState, CommandKind, encodeCommand } from '../../cluster/log/command.ts';
import type { GroupContext } from '../group-context.ts';
import type { Capture } from './capture.ts';

const retryMs = 100;

/** What a heartbeat reports. */
export interface HeartbeatSource {
  /** The epoch, the numbered period in which this node is the active node. 0 while it is not. */
  readonly epoch: number;
  /** The kernel may have flows that capture has missed. */
  readonly hasGap: boolean;
  readonly oldestUncommittedMs: number;
  /** The newest `FlowCounts` of this epoch as JSON, or empty. */
  readonly coverage: string;
}

interface Moment {
  readonly ms: number;
  readonly index: number;
}

interface Context
  extends Pick<
    GroupContext,
    'appliedIndex' | 'clock' | 'consensus' | 'counters' | 'group' | 'kernel' | 'options'
  > {
  readonly capture: Capture;
}

/**
 * Proposes the active node's heartbeats. A heartbeat is a log entry. It shows that the node runs, and reports whether the log has all flows
 * of the node's kernel. A standby needs that report to become ready.
 */
export class Heartbeat {
  readonly #context: Context;
  readonly #source: () => HeartbeatSource;
  readonly #alarm: Alarm;
  /** When the next heartbeat is due. */
  #dueAtMs = 0;
  /** The due heartbeat waits until the flows that were captured before this moment are committed. */
  #asOf: Moment | null = null;
  /**
   * The index of the newest log entry that made a member wait for a heartbeat (see `hurry`). It can be above `appliedIndex()`, which
   * advances only after several entries have been applied together.
   */
  #askedIndex = 0;
  /** A log index. Capture has handled every kernel event that happened before this node applied the entry at that index. */
  #readIndex = 0;
  #isReading = false;
  #proposing = 0;

  constructor(context: Context, source: () => HeartbeatSource) {
    this.#context = context;
    this.#source = source;
    this.#alarm = new Alarm(context.clock, () => this.check());
  }

  /** Sends a heartbeat if one is due. */
  check(): void {
    const { clock, consensus } = this.#context;
    const nowMs = clock.nowMs();
    if (this.#proposing > 0) return;
    if (nowMs < this.#dueAtMs) {
      this.#alarm.set(this.#dueAtMs);
      return;
    }
    const source = this.#source();
    if (source.epoch === 0) return;
    if (this.#asOf === null) void this.#readEvents();
    const isKnown =
      this.#asOf !== null && this.#stateOf(source, this.#asOf) !== CaptureState.unknown;
    if (consensus.isGuest || (isKnown && consensus.status().quorum)) this.send();
  }

  /** Makes a heartbeat due now, because a member has been waiting for one since the log entry at this index. */
  hurry(index: number = this.#askedIndex): void {
    this.#dueAtMs = 0;
    this.#asOf = null;
    this.#askedIndex = index;
    this.check();
  }

  /** Proposes a heartbeat at once, if this node is active. */
  send(): void {
    const { consensus, counters, clock, group, options } = this.#context;
    const source = this.#source();
    const { epoch, coverage } = source;
    if (epoch === 0) return;
    const asOf = this.#asOf ?? { ms: clock.nowMs(), index: this.#readIndex };
    const capture = this.#stateOf(source, asOf);
    const isOwed = capture === CaptureState.unknown || asOf.index < this.#askedIndex;
    if (isOwed && !consensus.isGuest) this.#dueAtMs = 0;
    else {
      this.#dueAtMs = clock.nowMs() + this.#intervalMs;
      this.#asOf = null;
    }
    const { node } = options;
    const report = { capture, coverage, asOfIndex: asOf.index };
    const command = encodeCommand({ kind: CommandKind.alive, group, epoch, node, ...report });
    this.#proposing += 1;
    (consensus.isGuest ? consensus.submit(command) : consensus.propose(command)).then(
      () => {
        this.#proposing -= 1;
        this.check();
      },
      () => {
        this.#proposing -= 1;
        countBy(counters.retries, 'alive');
        this.#dueAtMs = clock.nowMs() + retryMs;
        this.check();
      },
    );
  }

  stop(): void {
    this.#alarm.stop();
  }

  /** Waits until capture has the kernel's events up to now. The data thread passes events on in groups, so the newest may still be there. */
  async #readEvents(): Promise<void> {
    if (this.#isReading) return;
    const { clock, kernel, capture, appliedIndex } = this.#context;
    const index = Math.max(appliedIndex(), this.#askedIndex);
    this.#isReading = true;
    await readEvents(kernel, clock);
    this.#isReading = false;
    this.#readIndex = index;
    if (index >= this.#askedIndex) this.#asOf = { ms: clock.nowMs(), index };
    capture.flush();
    this.check();
  }

  #stateOf({ hasGap, oldestUncommittedMs }: HeartbeatSource, asOf: Moment): number {
    if (hasGap) return CaptureState.gap;
    const waitedMs = this.#context.clock.nowMs() - asOf.ms;
    const isCommitted =
      oldestUncommittedMs <= waitedMs && this.#context.capture.isCommittedUntil(asOf.ms);
    return isCommitted ? CaptureState.complete : CaptureState.unknown;
  }

  /**
   * The time between two heartbeats. A node whose storage has failed (`isGuest`) answers no Raft message. It sends heartbeats more often,
   * because the leader would otherwise take it for dead and end its time as the active node.
   */
  get #intervalMs(): number {
    const { aliveIntervalMs, holderLostMs } = this.#context.options.activity;
    return this.#context.consensus.isGuest ? holderLostMs / 3 : aliveIntervalMs;
  }
}
