import type { FlowKeyProbe } from '@raftwall/flow-table';
import type { Outcome } from '../../base/ports.ts';
import { Alarm, pause } from '../../base/tasks.ts';
import { refused } from '../../cluster/log/cluster-state.ts';
import { type BatchCommand, CommandKind, encodeDeflated } from '../../cluster/log/command.ts';
import type { GroupContext } from '../group-context.ts';
import { PendingFlows, PendingKind } from './pending-flows.ts';

type Content = Pick<BatchCommand, 'operations' | 'generations' | 'revoked' | 'closed'>;

interface Batch {
  readonly sequence: number;
  readonly command: Uint8Array;
  /** Until the batch is applied, the table does not know these flows. */
  readonly flows: PendingFlows;
  readonly madeAtMs: number;
  /** `again`: the batch has to be resent. A change of leader has dropped it, or it has overtaken an earlier batch and was refused. */
  state: 'queued' | 'sent' | 'again';
}

type Context = Pick<
  GroupContext,
  'clock' | 'consensus' | 'counters' | 'dispatch' | 'group' | 'options'
>;

/**
 * The batches of flow operations that this node has made as the active node, and that are not applied yet. They are numbered, and each is
 * resent until this node applies it from the log.
 */
export class Outbox {
  /** The epoch, the numbered period in which this node is the active node. 0 while it is not. */
  epoch = 0;
  batches: Batch[] = [];
  lastProposed = 0;
  lastApplied = 0;
  /** The number of flows in all of `batches`. */
  pendingFlows = 0;
  readonly #context: Context;
  readonly #onProgress: () => void;
  readonly #alarm: Alarm;
  readonly #spare: PendingFlows[] = [];
  readonly #waiters: (() => void)[] = [];
  #isSubmitting = false;

  /** @param onProgress called when a batch has been applied */
  constructor(context: Context, onProgress: () => void) {
    this.#context = context;
    this.#onProgress = onProgress;
    this.#alarm = new Alarm(context.clock, () => this.#sendEach('again'));
  }

  get hasRoom(): boolean {
    return this.batches.length < this.#context.options.capture.batchesInFlightMax;
  }

  async roomForMore(): Promise<void> {
    while (!this.hasRoom) await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  /** Forgets all batches. */
  reset(epoch: number): void {
    this.epoch = epoch;
    this.batches = [];
    this.lastProposed = this.lastApplied = this.pendingFlows = 0;
    for (const wake of this.#waiters.splice(0)) wake();
  }

  /**
   * Gives up all batches, because the epoch has ended or too many flows are uncommitted. If the node is still MASTER, it then requests a
   * new epoch.
   */
  loseSequence(): void {
    this.reset(0);
    this.#context.counters.captureRestarts += 1;
    this.#context.dispatch({ kind: 'sequence-lost' });
  }

  add(content: Content, flows: PendingFlows, madeAtMs: number): void {
    const { group, options } = this.#context;
    const writer = { group, epoch: this.epoch, node: options.node };
    const sequence = ++this.lastProposed;
    const command = encodeDeflated({ kind: CommandKind.batch, ...writer, sequence, ...content });
    this.pendingFlows += flows.live;
    this.batches.push({ sequence, command, flows, madeAtMs, state: 'queued' });
    this.#sendEach('queued', options.capture.batchesInFlightMax);
  }

  /** An empty set of pending flows. The set of an applied batch is reused if possible. */
  takeSpare(): PendingFlows {
    return this.#spare.pop() ?? new PendingFlows();
  }

  /** The flow's `PendingKind` in the newest batch that has it; 0 if no batch has. */
  kindOf(probe: FlowKeyProbe): number {
    let kind: number = PendingKind.cancelled;
    for (let at = this.batches.length - 1; at >= 0 && kind === PendingKind.cancelled; at -= 1)
      kind = this.batches[at]!.flows.kindOf(probe);
    return kind;
  }

  /** This node has applied every batch with a number below `nextSequence`. */
  acknowledge(nextSequence: number): void {
    if (this.epoch === 0) return;
    while (this.batches.length > 0 && this.batches[0]!.sequence < nextSequence) {
      const { flows } = this.batches.shift()!;
      this.pendingFlows -= flows.live;
      flows.clear();
      if (this.#spare.length < 8) this.#spare.push(flows);
    }
    this.lastApplied = nextSequence - 1;
    this.#sendEach('queued', this.#context.options.capture.batchesInFlightMax);
    this.#onProgress();
    for (const wake of this.#waiters.splice(0)) wake();
  }

  /** Sends all waiting batches at once, even beyond `batchesInFlightMax`. Use this for the last batches of an epoch. */
  sendAll(): void {
    this.#sendEach('again');
    this.#sendEach('queued');
  }

  #sendEach(state: Batch['state'], count = this.batches.length): void {
    for (const batch of this.batches.slice(0, count)) if (batch.state === state) this.#send(batch);
  }

  #send(batch: Batch): void {
    const { consensus } = this.#context;
    if (consensus.isGuest) void this.#submitInTurn();
    // Without a leader, the batch would only be rejected again.
    else if (batch.state === 'again' && consensus.status().leader === null) this.#sendLater(batch);
    else {
      batch.state = 'sent';
      // A rejected proposal is resent. If it has reached the log all the same, the second one is ignored as a duplicate.
      const proposed = consensus.propose(batch.command).catch(() => refused('gap'));
      void proposed.then((outcome) => this.#onOutcome(batch, outcome));
    }
  }

  #onOutcome(batch: Batch, outcome: Outcome): void {
    if (outcome.kind === 'accepted' || !this.batches.includes(batch)) return;
    if (outcome.kind === 'refused' && outcome.reason === 'gap') this.#sendLater(batch);
    // Either the epoch is over, or the batch was taken for a duplicate although this node never applied it. In the second case, another run
    // of capture has used the batch's number.
    else this.loseSequence();
  }

  #sendLater(batch: Batch): void {
    const { clock, options } = this.#context;
    batch.state = 'again';
    this.#alarm.set(clock.nowMs() + options.activity.retryMs);
  }

  /**
   * Sends the batches of a node whose storage has failed. Such a node applies no log entries, so a batch counts as done when the leader has
   * appended it. Batches go one by one, because the node would not learn that a batch was refused for overtaking an earlier one.
   */
  async #submitInTurn(): Promise<void> {
    if (this.#isSubmitting) return;
    this.#isSubmitting = true;
    const { consensus, clock, options } = this.#context;
    for (let batch = this.batches[0]; batch !== undefined; batch = this.batches[0]) {
      try {
        await consensus.submit(batch.command);
        if (this.batches[0] === batch) this.acknowledge(batch.sequence + 1);
      } catch {
        await pause(clock, options.activity.retryMs);
      }
    }
    this.#isSubmitting = false;
  }
}
