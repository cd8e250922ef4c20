import type { FlowKeyProbe } from '@raftwall/flow-table';
import { refused } from '../../log/cluster-state.ts';
import type { BatchCommand } from '../../log/command.ts';
import { CommandKind, encodeCommand, encodeDeflated } from '../../log/command.ts';
import { isAgreed } from '../../log/feature-level.ts';
import type { Outcome } from '../../ports.ts';
import { pause } from '../../tasks.ts';
import type { TableContext } from '../context.ts';
import { PendingFlows, PendingKind } from './pending-flows.ts';

/** Is told when a batch is applied, and when the epoch is over. */
type Owner = Record<'onProgress' | 'loseSequence', () => void>;

interface OutboxBatch {
  readonly sequence: number;
  readonly command: Uint8Array;
  /** Kept until the batch is applied: until then the table does not know these flows. */
  readonly flows: PendingFlows;
  readonly madeAtMs: number;
  /** `queued`: not sent yet; `sent`: on its way; `again`: it came to nothing and is sent again. */
  state: 'queued' | 'sent' | 'again';
}

/**
 * The batches of one epoch that were proposed and are not applied yet, in order (rule A1). Each is kept until this node
 * applies it: what a leader change dropped, and what came too early after a gap, is sent again from the gap.
 */
export class Outbox {
  lastProposed = 0;
  lastApplied = 0;
  /** The flows of the batches that are not applied. */
  pendingFlows = 0;
  readonly #context: TableContext;
  readonly #epoch: number;
  readonly #owner: Owner;
  #batches: OutboxBatch[] = [];
  readonly #spare: PendingFlows[] = [];
  #closed = false;
  #isSubmitting = false;
  #cancelRetry: (() => void) | null = null;

  constructor(context: TableContext, epoch: number, owner: Owner) {
    this.#context = context;
    this.#epoch = epoch;
    this.#owner = owner;
  }

  /** Batches that are not applied, sent or not. */
  get length(): number {
    return this.#batches.length;
  }

  /** When the oldest batch that is not applied was made, or null. */
  get oldestMadeAtMs(): number | null {
    return this.#batches[0]?.madeAtMs ?? null;
  }

  /** Numbers the operations, proposes them in their turn and keeps `flows` until they are applied. */
  add(
    content: Pick<BatchCommand, 'operations' | 'generations' | 'revoked'>,
    flows: PendingFlows,
    madeAtMs: number,
  ): void {
    const { state, group, options } = this.#context;
    const writer = { group, epoch: this.#epoch, node: options.node };
    const sequence = ++this.lastProposed;
    const encode = isAgreed(state, CommandKind.deflated) ? encodeDeflated : encodeCommand;
    const command = encode({ kind: CommandKind.batch, ...writer, sequence, ...content });
    this.pendingFlows += flows.live;
    this.#batches.push({ sequence, command, flows, madeAtMs, state: 'queued' });
    this.#sendQueued();
  }

  /** An empty set of pending flows, reused from an applied batch where there is one. */
  takeSpare(): PendingFlows {
    return this.#spare.pop() ?? new PendingFlows();
  }

  /** What the newest batch that names the flow does with it, or -1. */
  lastKind(probe: FlowKeyProbe): number {
    for (let i = this.#batches.length - 1; i >= 0; i -= 1) {
      const { flows } = this.#batches[i]!;
      const cell = flows.find(probe);
      if (cell >= 0 && flows.kind(cell) !== PendingKind.cancelled) return flows.kind(cell);
    }
    return -1;
  }

  /** This node has applied everything before `nextSequence`. */
  acknowledge(nextSequence: number): void {
    const before = this.#batches.length;
    while (this.#batches.length > 0 && this.#batches[0]!.sequence < nextSequence) {
      const { flows } = this.#batches.shift()!;
      this.pendingFlows -= flows.live;
      flows.clear();
      if (this.#spare.length < 8) this.#spare.push(flows);
    }
    this.lastApplied = nextSequence - 1;
    this.#sendQueued();
    if (this.#batches.length < before) this.#owner.onProgress();
  }

  /** Sends what waits for its turn: nothing will follow it. */
  sendAll(): void {
    for (const batch of this.#batches) {
      if (batch.state !== 'sent') this.#send(batch);
    }
  }

  close(): void {
    this.#closed = true;
    this.#batches = [];
    this.#cancelRetry?.();
  }

  #sendQueued(): void {
    for (const batch of this.#batches.slice(0, this.#context.options.capture.batchesInFlightMax)) {
      if (batch.state === 'queued') this.#send(batch);
    }
  }

  #send(batch: OutboxBatch): void {
    if (this.#context.consensus.isGuest) {
      void this.#submitInTurn();
      return;
    }
    // Without a leader it would only be rejected again.
    if (batch.state === 'again' && this.#context.consensus.status().leader === null) {
      this.#resendLater();
      return;
    }
    batch.state = 'sent';
    // A rejected proposal may or may not be in the log; apply tells a duplicate from a new one (rule A1).
    void this.#context.consensus
      .propose(batch.command)
      .catch(() => refused('gap'))
      .then((outcome) => this.#onOutcome(batch, outcome));
  }

  #onOutcome(batch: OutboxBatch, outcome: Outcome): void {
    if (this.#closed || outcome.kind === 'accepted') return;
    // A duplicate of what this life has not seen applied: somebody else has used the sequence (rule A2).
    const isForeign = outcome.kind === 'duplicate' && batch.sequence > this.lastApplied;
    if (outcome.kind === 'duplicate' && !isForeign) return;
    if (isForeign || (outcome.kind === 'refused' && outcome.reason !== 'gap')) {
      this.#owner.loseSequence();
      return;
    }
    batch.state = 'again';
    this.#resendLater();
  }

  #resendLater(): void {
    this.#cancelRetry ??= this.#context.clock.setTimer(this.#context.options.activity.retryMs, () =>
      this.#resend(),
    );
  }

  /**
   * Rule V4: nothing is applied here any more, so a batch has arrived when it is in the leader's log. One by one, since it is not
   * told what becomes of it: what overtakes a batch is refused behind the gap (rule A1).
   */
  async #submitInTurn(): Promise<void> {
    if (this.#isSubmitting) return;
    this.#isSubmitting = true;
    const { consensus, clock } = this.#context;
    for (let batch = this.#batches[0]; batch !== undefined; batch = this.#batches[0]) {
      const { sequence, command } = batch;
      const hasArrived = await consensus.submit(command).then(
        () => true,
        () => false,
      );
      if (this.#closed) return;
      if (hasArrived) this.acknowledge(sequence + 1);
      else await pause(clock, this.#context.options.activity.retryMs);
    }
    this.#isSubmitting = false;
  }

  #resend(): void {
    this.#cancelRetry = null;
    for (const batch of this.#batches) {
      if (batch.state === 'again') this.#send(batch);
    }
  }
}
