import { type FlowFields, FlowKeyProbe, OperationWriter } from '@raftwall/flow-table';
import {
  type CaptureOptions,
  copiedWindowMs,
  rareGatherMs,
  rareWindowMs,
} from '../../base/options.ts';
import { Alarm } from '../../base/tasks.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import { ExpectationCapture } from './expectation-capture.ts';
import { Outbox } from './outbox.ts';
import { PendingFlows, PendingKind } from './pending-flows.ts';

/**
 * A window for which a held packet waits is proposed at once only if fewer than this many batches are unapplied. A further batch would only
 * wait for the disk.
 */
const urgentBatchesMax = 2;

type Context = Pick<
  GroupContext,
  | 'clock'
  | 'commitsRarely'
  | 'consensus'
  | 'counters'
  | 'dispatch'
  | 'group'
  | 'needsLog'
  | 'options'
  | 'table'
>;

/**
 * Gathers flow operations for a short time, the window, and proposes them to Raft as one batch, with one operation for each flow. Proposed
 * batches stay in the outbox until they are applied. So this class also knows whether the table will have a flow once all pending
 * operations are applied.
 */
export class CaptureWindow {
  /** The window's conntrack expectations. In the batch they follow the flows. */
  readonly expectations: ExpectationCapture;
  readonly outbox: Outbox;
  readonly #options: CaptureOptions;
  readonly #context: Context;
  readonly #writer = new OperationWriter({ byteLengthMax: 32 * 1024 * 1024 });
  readonly #revoked = new OperationWriter();
  /**
   * The connections that have closed before their commit, and their generations. A generation is a number that distinguishes connections
   * with the same tuple.
   */
  readonly #closed = new OperationWriter({ byteLengthMax: 32 * 1024 * 1024 });
  readonly #closedGenerations: number[] = [];
  #flows = new PendingFlows();
  #sinceMs = 0;
  #proposedAtMs = Number.NEGATIVE_INFINITY;
  /** A packet is held, as a reply in the mode `sync` is, until this window is committed. */
  #isUrgent = false;
  /** The window has a change that a session needs and that only the log brings to the standbys. The window is due within `windowMsMax`. */
  #isPrompt = false;
  /** The window has a change that must not wait for the long `rareWindowMs`. The window is due after `copiedWindowMs`. */
  #isShort = false;
  readonly #alarm: Alarm;

  constructor(context: Context) {
    this.#options = context.options.capture;
    this.#context = context;
    this.outbox = new Outbox(context, () => this.flush());
    this.#alarm = new Alarm(context.clock, () => this.flush());
    // The expectations need their own probe. An event may fill the window, which is then proposed at once. Proposing checks the
    // expectations' master flows while the event's probe is still in use.
    const probe = new FlowKeyProbe();
    this.expectations = new ExpectationCapture(context, (it) => this.isKnown(probe.set(it)));
  }

  get oldestUncommittedMs(): number {
    const sinceMs = this.outbox.batches[0]?.madeAtMs ?? this.#sinceMs;
    return this.outbox.batches.length + this.#count === 0
      ? 0
      : this.#context.clock.nowMs() - sinceMs;
  }

  /** How long the oldest change has waited beyond its window. */
  get overdueMs(): number {
    const isLong = this.#context.commitsRarely();
    return Math.max(0, this.oldestUncommittedMs - (isLong ? rareWindowMs : 0));
  }

  /** The number of flows with an operation that is not applied yet. */
  get uncommitted(): number {
    return this.#flows.live + this.outbox.pendingFlows;
  }

  /** Forgets everything that is not applied. @param epoch the period in which this node is active from now on; 0 if it is not active */
  reset(epoch: number): void {
    this.#flows.clear();
    this.#clearLists();
    this.expectations.clear();
    this.outbox.reset(epoch);
  }

  /** Whether the table has the flow, or will have it after this `kind` of operation. */
  isKnown(probe: FlowKeyProbe, kind = this.pendingKind(probe)): boolean {
    return kind ? kind !== PendingKind.delete : this.#context.table.findProbe(probe) >= 0;
  }

  /** The `PendingKind` of the flow's newest operation that is not applied yet, or 0 if it has none. */
  pendingKind(probe: FlowKeyProbe): number {
    return this.#flows.kindOf(probe) || this.outbox.kindOf(probe);
  }

  create(probe: FlowKeyProbe, flow: FlowFields, generation = 0): void {
    if (generation > 0 && isClosedTcp(flow) && this.#context.commitsRarely()) {
      this.#listClosed(probe, flow, generation);
      return;
    }
    if (this.expectations.waiting > 0) this.expectations.admit(probe.text());
    const kind = this.#flows.kindOf(probe);
    const isReplaced = kind === PendingKind.delete || kind === PendingKind.replace;
    this.put(probe, isReplaced ? PendingKind.replace : PendingKind.create, flow, generation);
  }

  /** Merges the attributes that `flow` carries into the flow's pending operation, and keeps that operation's other attributes. */
  merge(probe: FlowKeyProbe, flow: FlowFields): void {
    const cell = this.#flows.find(probe);
    if (cell < 0 || this.#flows.kind(cell) === PendingKind.cancelled)
      this.put(probe, PendingKind.update, flow);
    else {
      this.#flows.merge(cell, probe, flow);
      if (!isClosedTcp(flow) || !this.#context.commitsRarely()) return;
      const generation = this.#flows.takeGeneration(cell);
      if (generation > 0) this.#listClosed(probe, this.#flows.read(cell), generation);
    }
  }

  /**
   * A connection that has closed before its commit is not added to the table. The batch only lists it, for standbys that got the connection
   * from the data thread and have missed its close.
   */
  #listClosed(probe: FlowKeyProbe, flow: FlowFields, generation: number): void {
    if (this.#isEmpty) this.#sinceMs = this.#context.clock.nowMs();
    this.#closed.create(flow);
    this.#closedGenerations.push(generation);
    if (this.isKnown(probe)) this.end(probe, flow);
    this.#checkLimits();
  }

  /**
   * Deletes the flow.
   *
   * @param isRevoked whether a program has deleted the flow. Packets through another firewall must then not bring the flow back.
   */
  end(probe: FlowKeyProbe, flow: FlowFields, isRevoked = false): void {
    if (isRevoked) this.#revoked.delete(flow);
    if (isRevoked) this.shorten();
    const cell = this.#flows.find(probe);
    if (cell >= 0 && this.#flows.endAnnounced(cell)) return;
    const isUnknown =
      this.#flows.kindOf(probe) === PendingKind.create &&
      !this.isKnown(probe, this.outbox.kindOf(probe));
    if (isUnknown) this.#flows.cancel(cell);
    else this.put(probe, PendingKind.delete, flow);
  }

  /** Sets the flow's operation in this window. Unlike `merge`, it keeps nothing of an earlier one. */
  put(probe: FlowKeyProbe, kind: number, flow: FlowFields, generation = 0): void {
    if (this.#isEmpty) this.#sinceMs = this.#context.clock.nowMs();
    this.#flows.put(probe, kind, flow, generation);
    this.#checkLimits();
  }

  #checkLimits(): void {
    const { outbox } = this;
    if (outbox.epoch === 0) return;
    // Every member applies a batch in one turn of its event loop, so the size of a batch is limited.
    if (this.#count >= this.#options.windowOperationsMax) this.#propose();
    if (outbox.pendingFlows + this.#flows.size > this.#options.pendingFlowsMax)
      outbox.loseSequence();
  }

  /** Proposes the window if it is due. */
  flush(): void {
    const { outbox } = this;
    if (outbox.epoch === 0) return;
    if (this.#isEmpty) {
      this.#isPrompt = false;
      if (this.#flows.size > 0) this.#flows.clear();
      return;
    }
    if (!outbox.hasRoom) return;
    const dueMs = this.#dueMs();
    const isUrgent = this.#isUrgent && outbox.batches.length < urgentBatchesMax;
    if (isUrgent || dueMs <= this.#context.clock.nowMs()) this.#propose();
    else this.#alarm.set(dueMs);
  }

  /**
   * While commits are rare (every `rareWindowMs`), the data thread sends its events in one message every `rareGatherMs`. If its next
   * message would arrive after the window's end, nothing is gained by waiting, so the window is made due now. Otherwise the events that
   * have just arrived would wait twice: first in the data thread, and then here. Call `flush` afterwards.
   */
  advanceRareCommit(): void {
    const sinceMs = this.#context.clock.nowMs() - this.#proposedAtMs;
    if (this.#windowMs === rareWindowMs && sinceMs + rareGatherMs > rareWindowMs) this.expedite();
  }

  /** Makes the window due within `windowMsMax`, even if the standbys get new flows from the data thread. Call `flush` afterwards. */
  expedite(): void {
    this.#isPrompt = true;
  }

  shorten(): void {
    this.#isShort = true;
  }

  /** A held packet waits for the pending operations, so they are proposed as soon as the log can take them. */
  hurry(): void {
    this.#isUrgent = !this.#isEmpty;
    this.flush();
  }

  /** Proposes all pending operations at once. This node's later proposals follow them in the log. */
  flushAll(): void {
    if (!this.#isEmpty && this.outbox.epoch > 0) this.#propose();
    this.outbox.sendAll();
  }

  /** Nothing waits to be proposed. */
  get #isEmpty(): boolean {
    return this.#count === 0 && this.expectations.ready === 0;
  }

  get #count(): number {
    return this.#flows.live + this.#closed.count;
  }

  #clearLists(): void {
    this.#revoked.reset();
    this.#closed.reset();
    this.#closedGenerations.length = 0;
  }

  /** The length of a window while the standbys get new flows from the data thread, ahead of the log. */
  get #windowMs(): number {
    const isLong = this.#context.commitsRarely() && !this.#isShort;
    return this.#options.copiedWindowMs ?? (isLong ? rareWindowMs : copiedWindowMs);
  }

  /** When the window has to be proposed. The time usually counts from the last proposal, so the first change after a pause is due at once. */
  #dueMs(): number {
    const { windowMsMin, windowMsMax } = this.#options;
    if (!this.#context.needsLog() && !this.#isPrompt && this.expectations.ready === 0)
      return this.#proposedAtMs + this.#windowMs;
    const isIdle = this.outbox.batches.length === 0;
    return isIdle ? this.#proposedAtMs + windowMsMin : this.#sinceMs + windowMsMax;
  }

  #propose(): void {
    const flows = this.#flows;
    const { counters, clock } = this.#context;
    this.#proposedAtMs = clock.nowMs();
    this.#isUrgent = this.#isPrompt = this.#isShort = false;
    this.#writer.reset();
    const generations = flows.writeTo(this.#writer, this.#closedGenerations);
    this.expectations.writeTo(this.#writer);
    counters.operationsProposed += this.#writer.count;
    counters.batchesProposed += 1;
    this.#flows = this.outbox.takeSpare();
    this.#flows.takeCells(flows);
    const closed = this.#closed.count > 0 && { closed: this.#closed.finish() };
    const revoked = (closed || this.#revoked.count > 0) && { revoked: this.#revoked.finish() };
    this.#clearLists();
    const operations = this.#writer.finish();
    this.outbox.add({ operations, generations, ...revoked, ...closed }, flows, this.#sinceMs);
  }
}
