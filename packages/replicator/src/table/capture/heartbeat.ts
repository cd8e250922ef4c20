import { CaptureState, CommandKind, encodeCommand } from '../../log/command.ts';
import { countBy } from '../../metrics.ts';
import { Alarm } from '../../tasks.ts';
import type { TableContext } from '../context.ts';

const retryMs = 100;

/** What a heartbeat reports. */
export interface HeartbeatSource {
  /** 0 while the node does not capture. */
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

/** The active node's entry in the log that shows that it runs, and whether the log has the flows of its kernel. */
export class Heartbeat {
  readonly #context: TableContext;
  readonly #source: () => HeartbeatSource;
  readonly #alarm: Alarm;
  /** When the next one is due. */
  #dueAtMs = 0;
  /** The one that is due waits for the flows captured before this moment to be committed. */
  #asOf: Moment | null = null;
  /** The newest entry that asked for one. The applied index moves only after a run of entries. */
  #askedIndex = 0;
  #proposing = 0;

  constructor(context: TableContext, source: () => HeartbeatSource) {
    this.#context = context;
    this.#source = source;
    this.#alarm = new Alarm(context.clock, () => this.check());
  }

  /** Sends one if it is due. */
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
    this.#asOf ??= this.#now();
    const isKnown = this.#stateOf(source, this.#asOf) !== CaptureState.unknown;
    if (consensus.isGuest || (isKnown && consensus.status().quorum)) this.send();
  }

  /** A member waits for one, since the entry at this index. */
  hurry(index: number = this.#askedIndex): void {
    this.#dueAtMs = 0;
    this.#asOf = null;
    this.#askedIndex = index;
    this.check();
  }

  /** Proposes one at once, if this node is active. */
  send(): void {
    const { consensus, counters, clock, group, options } = this.#context;
    const source = this.#source();
    const { epoch, coverage } = source;
    if (epoch === 0) return;
    const asOf = this.#asOf ?? this.#now();
    const capture = this.#stateOf(source, asOf);
    if (capture === CaptureState.unknown && !consensus.isGuest) this.#dueAtMs = 0;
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

  #now(): Moment {
    const { clock, appliedIndex } = this.#context;
    return { ms: clock.nowMs(), index: Math.max(appliedIndex(), this.#askedIndex) };
  }

  #stateOf({ hasGap, oldestUncommittedMs }: HeartbeatSource, asOf: Moment): number {
    if (hasGap) return CaptureState.gap;
    const waitedMs = this.#context.clock.nowMs() - asOf.ms;
    return oldestUncommittedMs <= waitedMs ? CaptureState.complete : CaptureState.unknown;
  }

  /** A node whose storage has failed answers no Raft message. Only its heartbeats keep the leader from releasing its epoch. */
  get #intervalMs(): number {
    const { aliveIntervalMs, holderLostMs } = this.#context.options.activity;
    return this.#context.consensus.isGuest ? holderLostMs / 3 : aliveIntervalMs;
  }
}
