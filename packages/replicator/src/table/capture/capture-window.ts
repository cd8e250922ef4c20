import {
  type FlowFields,
  type FlowKeyFields,
  FlowKeyProbe,
  type FlowTable,
  OperationWriter,
} from '@raftwall/flow-table';
import type { ReplicatorCounters } from '../../metrics.ts';
import { type CaptureOptions, copiedWindowMs } from '../../options.ts';
import { Alarm } from '../../tasks.ts';
import { ExpectationCapture } from './expectation-capture.ts';
import { Outbox, type OutboxDependencies } from './outbox.ts';
import { PendingFlows, PendingKind } from './pending-flows.ts';

export type CaptureWindowOptions = Pick<
  CaptureOptions,
  | 'windowOperationsMax'
  | 'windowMsMin'
  | 'windowMsMax'
  | 'copiedWindowMs'
  | 'batchesInFlightMax'
  | 'pendingFlowsMax'
  | 'expectationsMax'
> & { readonly node: string; readonly retryMs: number };

export interface CaptureWindowDependencies
  extends Pick<OutboxDependencies, 'consensus' | 'clock' | 'encode'> {
  readonly needsLog: () => boolean;
  readonly table: FlowTable;
  readonly counters: ReplicatorCounters;
  /** The epoch is not this node's any more, or too much is uncommitted. */
  readonly onLostSequence: () => void;
}

/** A further batch would only wait for the disk, so its operations are gathered meanwhile. */
const urgentBatchesMax = 2;

/**
 * The operations of the present window and the batches of former ones, coalesced per flow, numbered, proposed in order
 * and kept until they are applied. It knows of each flow what the table will know of it.
 */
export class CaptureWindow {
  /** What helpers expect; written behind the flows of the window. */
  readonly expectations: ExpectationCapture;
  readonly #options: CaptureWindowOptions;
  readonly #dependencies: CaptureWindowDependencies;
  readonly #writer = new OperationWriter({ byteLengthMax: 32 * 1024 * 1024 });
  readonly #revoked = new OperationWriter();
  readonly #masterProbe = new FlowKeyProbe();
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

  constructor(options: CaptureWindowOptions, dependencies: CaptureWindowDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.flush());
    this.expectations = new ExpectationCapture(options, {
      counters: dependencies.counters,
      isKnown: (master) => this.#isMasterKnown(master),
    });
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
    return sinceMs === null ? 0 : this.#dependencies.clock.nowMs() - sinceMs;
  }

  /** Flows with operations that are not applied. */
  get uncommitted(): number {
    return this.#flows.live + (this.#outbox?.pendingFlows ?? 0);
  }

  /** Begins the sequence of an epoch that this node holds (rule A2). */
  open(group: string, epoch: number): void {
    this.close();
    this.#outbox = new Outbox(
      { ...this.#options, group, epoch },
      {
        ...this.#dependencies,
        onProgress: () => {
          this.flush();
          this.#wakeRoomWaiters();
        },
        onStale: () => this.#loseSequence(),
      },
    );
  }

  /** Forgets everything that is not applied. */
  close(): void {
    this.#outbox?.close();
    this.#outbox = null;
    this.#flows.clear();
    this.#revoked.reset();
    this.expectations.clear();
    this.#wakeRoomWaiters();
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
    if (this.#isEmpty) this.#sinceMs = this.#dependencies.clock.nowMs();
    this.#flows.put(probe, kind, flow, generation);
    const outbox = this.#outbox;
    if (outbox === null) return;
    // A batch is applied in one go, so it must not hold anybody's loop for long.
    if (this.#flows.live >= this.#options.windowOperationsMax) this.#propose(outbox);
    if (outbox.pendingFlows + this.#flows.size > this.#options.pendingFlowsMax)
      this.#loseSequence();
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
    if (isUrgent || dueMs <= this.#dependencies.clock.nowMs()) this.#propose(outbox);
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

  /** While a batch is written, the probe of the event that fills it is still in use. */
  #isMasterKnown(master: FlowKeyFields): boolean {
    return this.isKnown(this.#masterProbe.set(master));
  }

  #kindHere(probe: FlowKeyProbe): number {
    const cell = this.#flows.find(probe);
    return cell < 0 ? PendingKind.cancelled : this.#flows.kind(cell);
  }

  #isKnownOutside(probe: FlowKeyProbe): boolean {
    const kind = this.#outbox?.lastKind(probe) ?? -1;
    if (kind >= 0) return kind !== PendingKind.delete;
    return this.#dependencies.table.findProbe(probe) >= 0;
  }

  /** The first change after a silence is due at once. */
  #dueMs(outbox: Outbox): number {
    const { windowMsMin, windowMsMax } = this.#options;
    if (!this.#dependencies.needsLog() && !this.#isPrompt && this.expectations.ready === 0) {
      return this.#proposedAtMs + (this.#options.copiedWindowMs ?? copiedWindowMs);
    }
    return outbox.length === 0 ? this.#proposedAtMs + windowMsMin : this.#sinceMs + windowMsMax;
  }

  #propose(outbox: Outbox): void {
    const flows = this.#flows;
    const { counters, clock } = this.#dependencies;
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

  #wakeRoomWaiters(): void {
    const waiters = this.#roomWaiters;
    this.#roomWaiters = [];
    for (const wake of waiters) wake();
  }

  #loseSequence(): void {
    if (this.#outbox === null) return;
    this.#dependencies.counters.captureRestarts += 1;
    this.#dependencies.onLostSequence();
  }
}
