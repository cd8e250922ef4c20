import { type FlowFields, FlowKeyProbe, OperationWriter } from '@raftwall/flow-table';
import { type CaptureOptions, copiedWindowMs } from '../../options.ts';
import { Alarm } from '../../tasks.ts';
import type { TableContext } from '../context.ts';
import { ExpectationCapture } from './expectation-capture.ts';
import { Outbox } from './outbox.ts';
import { PendingFlows, PendingKind } from './pending-flows.ts';

/** A further batch would only wait for the disk, so its operations are gathered meanwhile. */
const urgentBatchesMax = 2;

/**
 * The operations of the present window and the batches of former ones, coalesced per flow, numbered, proposed in order
 * and kept until they are applied. It knows of each flow what the table will know of it.
 */
export class CaptureWindow {
  /** What helpers expect; written behind the flows of the window. */
  readonly expectations: ExpectationCapture;
  readonly #options: CaptureOptions;
  readonly #context: TableContext;
  readonly #writer = new OperationWriter({ byteLengthMax: 32 * 1024 * 1024 });
  readonly #revoked = new OperationWriter();
  #flows = new PendingFlows();
  #sinceMs = 0;
  #proposedAtMs = Number.NEGATIVE_INFINITY;
  /** A packet waits for the present window. */
  #isUrgent = false;
  /** The window has a change that matters to a session and that no early copy carries. */
  #isPrompt = false;
  #outbox: Outbox | null = null;
  #roomWaiters: (() => void)[] = [];
  readonly #alarm: Alarm;

  constructor(context: TableContext) {
    this.#options = context.options.capture;
    this.#context = context;
    this.#alarm = new Alarm(context.clock, () => this.flush());
    // While a batch is written, the probe of the event that fills it is still in use.
    const probe = new FlowKeyProbe();
    this.expectations = new ExpectationCapture(context, (it) => this.isKnown(probe.set(it)));
  }

  get isOpen(): boolean {
    return this.#outbox !== null;
  }

  get lastProposed(): number {
    return this.#outbox?.lastProposed ?? 0;
  }

  get lastPending(): number {
    return this.lastProposed + (this.#isEmpty ? 0 : 1);
  }

  get lastApplied(): number {
    return this.#outbox?.lastApplied ?? 0;
  }

  get oldestUncommittedMs(): number {
    const sinceMs = this.#outbox?.oldestMadeAtMs ?? (this.#flows.live > 0 ? this.#sinceMs : null);
    return sinceMs === null ? 0 : this.#context.clock.nowMs() - sinceMs;
  }

  /** Flows with operations that are not applied. */
  get uncommitted(): number {
    return this.#flows.live + (this.#outbox?.pendingFlows ?? 0);
  }

  /** Begins the sequence of an epoch that this node holds (rule A2). */
  open(epoch: number): void {
    this.close();
    this.#outbox = new Outbox(this.#context, epoch, this);
  }

  /** Forgets everything that is not applied. */
  close(): void {
    this.#outbox?.close();
    this.#outbox = null;
    this.#flows.clear();
    this.#revoked.reset();
    this.expectations.clear();
    this.onProgress();
  }

  onProgress(): void {
    this.flush();
    for (const wake of this.#roomWaiters.splice(0)) wake();
  }

  /** The epoch is no longer this node's, or too much is uncommitted. The role then activates again. */
  loseSequence(): void {
    if (this.#outbox === null) return;
    this.close();
    this.#context.counters.captureRestarts += 1;
    this.#context.dispatch({ kind: 'sequence-lost' });
  }

  /** Own batches before `nextSequence` are applied. */
  acknowledge(nextSequence: number): void {
    this.#outbox?.acknowledge(nextSequence);
  }

  /** Whether the table has the flow, or will have it. */
  isKnown(probe: FlowKeyProbe): boolean {
    const kind = this.#kindHere(probe);
    return kind === PendingKind.cancelled
      ? this.#isKnownOutside(probe)
      : kind !== PendingKind.delete;
  }

  /** What is pending for the flow, or -1. */
  pendingKind(probe: FlowKeyProbe): number {
    return this.#kindHere(probe) || (this.#outbox?.lastKind(probe) ?? -1);
  }

  create(probe: FlowKeyProbe, flow: FlowFields, generation = 0): void {
    if (this.expectations.waiting > 0) this.expectations.admit(probe.text());
    const kind = this.#kindHere(probe);
    const isReplaced = kind === PendingKind.delete || kind === PendingKind.replace;
    this.put(probe, isReplaced ? PendingKind.replace : PendingKind.create, flow, generation);
  }

  /** Takes over the attributes that `flow` carries and keeps what else is pending. */
  merge(probe: FlowKeyProbe, flow: FlowFields): void {
    const cell = this.#flows.find(probe);
    if (cell < 0 || this.#flows.kind(cell) === PendingKind.cancelled) {
      this.put(probe, PendingKind.update, flow);
      return;
    }
    this.#flows.merge(cell, probe, flow);
  }

  /** @param isRevoked whether a program has deleted it. Then packets through another firewall must not bring it back. */
  end(probe: FlowKeyProbe, flow: FlowFields, isRevoked = false): void {
    if (isRevoked && this.#isKnownOutside(probe)) this.#revoked.delete(flow);
    const cell = this.#flows.find(probe);
    if (cell >= 0 && this.#flows.endAnnounced(cell)) return;
    const isUnknown = this.#kindHere(probe) === PendingKind.create && !this.#isKnownOutside(probe);
    if (isUnknown) this.#flows.cancel(cell);
    else this.put(probe, PendingKind.delete, flow);
  }

  /** The flow's values are these and nothing of what was pending before. */
  put(probe: FlowKeyProbe, kind: number, flow: FlowFields, generation = 0): void {
    if (this.#isEmpty) this.#sinceMs = this.#context.clock.nowMs();
    this.#flows.put(probe, kind, flow, generation);
    const outbox = this.#outbox;
    if (outbox === null) return;
    // A batch is applied in one go, so it must not hold anybody's loop for long.
    if (this.#flows.live >= this.#options.windowOperationsMax) this.#propose(outbox);
    if (outbox.pendingFlows + this.#flows.size > this.#options.pendingFlowsMax) this.loseSequence();
  }

  /** Proposes the window if it is due. */
  flush(): void {
    const outbox = this.#outbox;
    if (outbox === null) return;
    if (this.#isEmpty) {
      this.#isPrompt = false;
      if (this.#flows.size > 0) this.#flows.clear();
      return;
    }
    if (outbox.length >= this.#options.batchesInFlightMax) return;
    const dueMs = this.#dueMs(outbox);
    const isUrgent = this.#isUrgent && outbox.length < urgentBatchesMax;
    if (isUrgent || dueMs <= this.#context.clock.nowMs()) this.#propose(outbox);
    else this.#alarm.set(dueMs);
  }

  /** What is pending does not wait for the long window that early copies allow. Call `flush` after it. */
  expedite(): void {
    this.#isPrompt = true;
  }

  /** A packet waits for what is pending, so it is proposed as soon as the log can take it. */
  hurry(): void {
    this.#isUrgent = !this.#isEmpty;
    this.flush();
  }

  /** Proposes all that is pending at once; what the node proposes after this comes behind it in the log. */
  flushAll(): void {
    const outbox = this.#outbox;
    if (outbox === null) return;
    if (!this.#isEmpty) this.#propose(outbox);
    outbox.sendAll();
  }

  /** Whether a dump may report more flows without the window growing beyond what is good for it. */
  get hasRoom(): boolean {
    return this.#outbox === null || this.#outbox.length < this.#options.batchesInFlightMax;
  }

  /** Resolves when there is room. */
  async roomForMore(): Promise<void> {
    while (!this.hasRoom) {
      await new Promise<void>((resolve) => this.#roomWaiters.push(resolve));
    }
  }

  /** Nothing waits to be proposed. */
  get #isEmpty(): boolean {
    return this.#flows.live === 0 && this.expectations.ready === 0;
  }

  #kindHere(probe: FlowKeyProbe): number {
    const cell = this.#flows.find(probe);
    return cell < 0 ? PendingKind.cancelled : this.#flows.kind(cell);
  }

  #isKnownOutside(probe: FlowKeyProbe): boolean {
    const kind = this.#outbox?.lastKind(probe) ?? -1;
    if (kind >= 0) return kind !== PendingKind.delete;
    return this.#context.table.findProbe(probe) >= 0;
  }

  /** The first change after a silence is due at once. */
  #dueMs(outbox: Outbox): number {
    const { windowMsMin, windowMsMax } = this.#options;
    if (!this.#context.needsLog() && !this.#isPrompt && this.expectations.ready === 0) {
      return this.#proposedAtMs + (this.#options.copiedWindowMs ?? copiedWindowMs);
    }
    return outbox.length === 0 ? this.#proposedAtMs + windowMsMin : this.#sinceMs + windowMsMax;
  }

  #propose(outbox: Outbox): void {
    const flows = this.#flows;
    const { counters, clock } = this.#context;
    this.#proposedAtMs = clock.nowMs();
    this.#isUrgent = false;
    this.#isPrompt = false;
    this.#writer.reset();
    const generations = flows.writeTo(this.#writer);
    this.expectations.writeTo(this.#writer);
    counters.operationsProposed += this.#writer.count;
    counters.batchesProposed += 1;
    this.#flows = outbox.takeSpare();
    this.#flows.takeCells(flows);
    const revoked = this.#revoked.count > 0 && { revoked: this.#revoked.finish() };
    this.#revoked.reset();
    outbox.add(
      { operations: this.#writer.finish(), generations, ...revoked },
      flows,
      this.#sinceMs,
    );
  }
}
