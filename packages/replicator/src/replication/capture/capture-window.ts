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

/** A further batch would only wait for the disk, so its operations are gathered meanwhile. */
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

/** Gathers the operations for the next batch, one for each flow. With its outbox, it knows of each flow what the table will know. */
export class CaptureWindow {
  /** What helpers expect; written behind the flows of the window. */
  readonly expectations: ExpectationCapture;
  readonly outbox: Outbox;
  readonly #options: CaptureOptions;
  readonly #context: Context;
  readonly #writer = new OperationWriter({ byteLengthMax: 32 * 1024 * 1024 });
  readonly #revoked = new OperationWriter();
  /** The connections that have closed before their commit, and their generations. */
  readonly #closed = new OperationWriter({ byteLengthMax: 32 * 1024 * 1024 });
  readonly #closedGenerations: number[] = [];
  #flows = new PendingFlows();
  #sinceMs = 0;
  #proposedAtMs = Number.NEGATIVE_INFINITY;
  /** A packet waits for the present window. */
  #isUrgent = false;
  /** The window has a change that matters to a session and that no early copy carries. */
  #isPrompt = false;
  /** It has a change that the data thread does not send, and that should not wait for a rare commit. */
  #isShort = false;
  readonly #alarm: Alarm;

  constructor(context: Context) {
    this.#options = context.options.capture;
    this.#context = context;
    this.outbox = new Outbox(context, () => this.flush());
    this.#alarm = new Alarm(context.clock, () => this.flush());
    // While a batch is written, the probe of the event that fills it is still in use.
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

  /** Flows with operations that are not applied. */
  get uncommitted(): number {
    return this.#flows.live + this.outbox.pendingFlows;
  }

  /** Forgets everything that is not applied. @param epoch that this node holds from now on, or 0 */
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

  /** The flow's newest operation that is not applied, or 0. */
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

  /** Takes over the attributes that `flow` carries and keeps what else is pending. */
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

  /** A connection that has closed before its commit needs no row. */
  #listClosed(probe: FlowKeyProbe, flow: FlowFields, generation: number): void {
    if (this.#isEmpty) this.#sinceMs = this.#context.clock.nowMs();
    this.#closed.create(flow);
    this.#closedGenerations.push(generation);
    if (this.isKnown(probe)) this.end(probe, flow);
    this.#checkLimits();
  }

  /** @param isRevoked whether a program has deleted it. Then packets through another firewall must not bring it back. */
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

  /** The flow's values are these and nothing of what was pending before. */
  put(probe: FlowKeyProbe, kind: number, flow: FlowFields, generation = 0): void {
    if (this.#isEmpty) this.#sinceMs = this.#context.clock.nowMs();
    this.#flows.put(probe, kind, flow, generation);
    this.#checkLimits();
  }

  #checkLimits(): void {
    const { outbox } = this;
    if (outbox.epoch === 0) return;
    // A batch is applied in one go, so it must not hold anybody's loop for long.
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

  /** If the data thread's next message would miss the rare commit, that is due now. So no event waits for both. Call `flush` after it. */
  advanceRareCommit(): void {
    const sinceMs = this.#context.clock.nowMs() - this.#proposedAtMs;
    if (this.#windowMs === rareWindowMs && sinceMs + rareGatherMs > rareWindowMs) this.expedite();
  }

  /** What is pending does not wait for the long window that early copies allow. Call `flush` after it. */
  expedite(): void {
    this.#isPrompt = true;
  }

  shorten(): void {
    this.#isShort = true;
  }

  /** A packet waits for what is pending, so it is proposed as soon as the log can take it. */
  hurry(): void {
    this.#isUrgent = !this.#isEmpty;
    this.flush();
  }

  /** Proposes all that is pending at once; what the node proposes after this comes behind it in the log. */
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

  /** While the standbys get new flows directly. */
  get #windowMs(): number {
    const isLong = this.#context.commitsRarely() && !this.#isShort;
    return this.#options.copiedWindowMs ?? (isLong ? rareWindowMs : copiedWindowMs);
  }

  /** The first change after a silence is due at once. */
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
