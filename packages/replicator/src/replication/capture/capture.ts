import {
  type ExpectationFields,
  FlowAttribute,
  type FlowFields,
  type FlowKeyFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import { KernelEventKind } from '../../base/ports.ts';
import type { Admission } from '../flows/admission.ts';
import { promptAttributes } from '../flows/merge-flow.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import type { UnprotectedFlows } from '../sync-mode/unprotected-flows.ts';
import { CaptureWindow } from './capture-window.ts';
import { DelayedFlows } from './delayed-flows.ts';
import { Destroys, type DestroysContext } from './destroys.ts';
import { FlowLookups } from './flow-lookups.ts';
import { PendingKind } from './pending-flows.ts';

interface Context
  extends Pick<
      GroupContext,
      | 'admission'
      | 'clock'
      | 'commitsRarely'
      | 'consensus'
      | 'counters'
      | 'dataThread'
      | 'dispatch'
      | 'domain'
      | 'group'
      | 'hasGap'
      | 'kernel'
      | 'logger'
      | 'needsLog'
      | 'options'
      | 'state'
      | 'table'
    >,
    Omit<DestroysContext, 'window'> {
  readonly sync: UnprotectedFlows;
}

const { seenReply, assured, dying } = ConntrackStatus;
const warnIntervalMs = 60_000;
const sequenceAdjust = FlowAttribute.sequenceAdjustOriginal | FlowAttribute.sequenceAdjustReply;

/** Kernel events to flow operations, on the active node only. */
export class Capture {
  readonly admission: Admission;
  readonly #context: Context;
  readonly window: CaptureWindow;
  readonly #lookups: FlowLookups;
  readonly #delayed: DelayedFlows;
  readonly destroys: Destroys;
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  readonly #probe = new FlowKeyProbe();

  constructor(context: Context) {
    this.#context = context;
    this.admission = context.admission;
    this.window = new CaptureWindow(context);
    this.#lookups = new FlowLookups(context);
    this.#delayed = new DelayedFlows(context, this.window.outbox);
    this.destroys = new Destroys({ ...context, window: this.window });
  }

  get running(): boolean {
    return this.window.outbox.epoch > 0;
  }

  /** For how long something is known to have happened that is not in the log; 0: everything is. */
  get oldestUncommittedMs(): number {
    const { oldestUncommittedMs } = this.window;
    return Math.max(oldestUncommittedMs, this.#lookups.oldestMs, this.#delayed.overdueMs);
  }

  /** The same without the planned wait for a rare commit, so it shows a log that hangs. */
  get overdueMs(): number {
    return Math.max(this.window.overdueMs, this.#lookups.oldestMs, this.#delayed.overdueMs);
  }

  /** Whether every change that was captured until then is applied. */
  isCommittedUntil(atMs: number): boolean {
    const { uncommitted, oldestUncommittedMs } = this.window;
    return uncommitted === 0 || this.#context.clock.nowMs() - oldestUncommittedMs > atMs;
  }

  /** Whether the flow has an operation that is not applied. */
  isPending(flow: FlowFields): boolean {
    return this.window.pendingKind(this.#probe.set(flow)) !== 0;
  }

  /** Begins the sequence of an epoch that this node holds (rule A2). */
  start(epoch: number): void {
    this.stop();
    this.#delayed.forgetNotes();
    this.window.reset(epoch);
  }

  /** Proposes all that is pending at once; what the node proposes after this comes behind it in the log. */
  flushAll(): void {
    this.#delayed.expedite();
    this.flushEvents();
    this.window.flushAll();
  }

  /** Forgets everything that is not applied: the next epoch's reconcile finds it again. */
  stop(): void {
    this.window.reset(0);
    this.#lookups.forget();
    this.#delayed.expedite();
    this.destroys.clear();
  }

  /**
   * The deletes of the flows that use these addresses wait for the next activation. If none follows, the traffic has stayed here,
   * and the flows that the kernel has destroyed with them have ended.
   *
   * @param hasVip whether one of them is a VIP of this group
   */
  onAddressesLost(addresses: readonly string[], hasVip: boolean): void {
    if (!this.running || addresses.length === 0) return;
    const { lostAddresses } = this.destroys;
    if (hasVip) lostAddresses.addVip();
    for (const address of addresses) lostAddresses.add(address);
    // The next node may be about to activate.
    this.flush();
  }

  /** One kernel event, caused by the program with this port id or by packets (0). Call `flushEvents` after the last of a batch. */
  handle(kind: number, flow: FlowFields, portId = 0): void {
    const probe = this.#probe.set(flow);
    if (!this.#context.domain.contains(flow)) {
      this.#context.counters.outsideDomain += 1;
    } else if (kind === KernelEventKind.destroy) {
      this.#onDestroy(probe, flow, portId);
    } else if (kind === KernelEventKind.new) {
      this.#onNew(probe, flow);
    } else {
      this.#onUpdate(probe, flow);
    }
  }

  /** A new flow's reply has passed this kernel without waiting. It counts also while capture does not run. */
  noteUnheld(flow: FlowFields): void {
    if (flow.status & seenReply) this.#syncOf(flow)?.onReplied(flow);
  }

  /** A whole flow that the data thread has given a generation. In the mode `sync` it is committed soon, because all kernels may lose power. */
  open(flow: FlowFields, generation: number): void {
    const probe = this.#probe.set(flow);
    this.destroys.onReuse(probe);
    this.#lookups.forget(probe);
    if (this.admission.isSync(flow)) this.window.shorten();
    // Without a delete: the row may be of this very connection, whose entries packets are using.
    if (this.window.isKnown(probe)) this.window.create(probe, flow, generation);
    else this.#create(probe, flow, generation);
  }

  /** A change by another firewall or by an operator, which this kernel has taken. */
  adopt(flow: FlowFields): void {
    const probe = this.#probe.set(flow);
    this.destroys.onReuse(probe);
    if (this.window.isKnown(probe)) this.#merge(probe, flow);
    else this.#lookups.add(probe, flow);
  }

  /** An operator has set the mark in this kernel. That does not end the delay of a young flow. */
  marked(flow: FlowFields): void {
    if (this.running && !this.#delayed.isWaiting(this.#probe.set(flow))) this.adopt(flow);
  }

  /** A helper expects something on this node, or does so no more. Call `flushEvents` as after events. */
  handleExpectation(kind: number, expectation: ExpectationFields): void {
    if (!this.running) return;
    const { expectations } = this.window;
    if (kind === KernelEventKind.destroy) expectations.gone(expectation);
    else {
      expectations.made(expectation);
      this.#lookUpMaster(expectation.master);
    }
  }

  /** The received batch is handled: propose if the window is due. */
  flushEvents(): void {
    if (this.running) void this.#lookups.run(this.#onLookedUp, () => this.flushEvents());
    this.window.flush();
  }

  /** Proposes soon what a resync or an operator has changed. */
  flush(): void {
    this.window.expedite();
    this.flushEvents();
  }

  /** The table's limit is kept before anything is proposed. A resync finds the flows that were left out, when there is capacity again. */
  get isFull(): boolean {
    const { table, state } = this.#context;
    return table.size + this.window.uncommitted >= state.flowsMax;
  }

  /** A flow that a dump shows and the table has otherwise (`known`) or lacks. @returns whether it goes to the log */
  report(flow: FlowFields, known: boolean): boolean {
    const probe = this.#probe.set(flow);
    if (!this.running || this.window.pendingKind(probe)) return false;
    if (known) {
      this.window.put(probe, PendingKind.update, flow);
      return true;
    }
    if (!this.isDue(flow)) return false;
    // Without a gap, a flow that is not ASSURED is one whose reply is about to be held.
    const replied = this.#context.hasGap() ? seenReply : assured;
    if (flow.status & replied) this.#syncOf(flow)?.onDumped(flow);
    const hasCapacity = !this.isFull;
    this.#create(probe, flow);
    return hasCapacity;
  }

  /** Whether an admitted flow should be in the table by now. A flow in mode `delayed` whose age is not known is. */
  isDue(flow: FlowFields): boolean {
    if (this.admission.rules.of(flow).mode !== 'delayed') return true;
    return !isClosedTcp(flow) && !this.#delayed.isWaiting(this.#probe.set(flow));
  }

  /** A flow whose life a dump shows to have moved: refreshes emit no event. */
  touch(flow: FlowFields): void {
    const probe = this.#probe.set(flow);
    if (!this.running || this.window.pendingKind(probe)) return;
    this.window.put(probe, PendingKind.touch, flow);
    this.#context.counters.touches += 1;
  }

  /** A flow whose row shall go: surely gone from the kernel (rule K9), or out of the domain (rule K1). @returns whether the delete goes to the log */
  reportGone(flow: FlowFields): boolean {
    const probe = this.#probe.set(flow);
    if (!this.running || this.window.pendingKind(probe)) return false;
    if (this.destroys.isDelayed(probe)) return false;
    this.window.put(probe, PendingKind.delete, flow);
    return true;
  }

  /** A flow that this node itself has deleted in the kernel; call `flush` behind the last. @returns whether a delete goes to the log */
  deleted(flow: FlowFields): boolean {
    if (!this.running) return false;
    const probe = this.#probe.set(flow);
    this.#lookups.forget(probe);
    if (!this.window.isKnown(probe)) return false;
    this.destroys.end(probe, flow, true);
    return true;
  }

  /** A tuple that begins again is another flow, and nothing of the old one is kept. */
  #onNew(probe: FlowKeyProbe, flow: FlowFields): void {
    this.destroys.onReuse(probe);
    this.#syncOf(flow)?.onNew(flow);
    if (this.window.isKnown(probe)) {
      this.window.end(probe, flow);
      // A dump may have logged this very flow.
      if (flow.protocol !== Protocol.tcp) this.#lookups.add(probe, flow);
    }
    if (this.#isAdmitted(probe, flow) && !this.#isDeferred(probe, flow)) this.#create(probe, flow);
    else this.#context.counters.notAdmitted += 1;
  }

  #onUpdate(probe: FlowKeyProbe, flow: FlowFields): void {
    if (this.window.isKnown(probe)) this.#merge(probe, flow);
    else if (!this.#isAdmitted(probe, flow) || this.#isDeferred(probe, flow)) {
      this.#context.counters.notAdmitted += 1;
    } else if (isClosedTcp(flow)) return;
    else if (this.isFull) this.#refuse();
    else {
      this.noteUnheld(flow);
      this.#lookups.add(probe, flow);
    }
  }

  #merge(probe: FlowKeyProbe, flow: FlowFields): void {
    if (flow.attributes & promptAttributes) this.window.expedite();
    this.window.merge(probe, flow);
  }

  #isDeferred(probe: FlowKeyProbe, flow: FlowFields): boolean {
    const { mode, afterMs } = this.admission.rules.of(flow);
    return mode === 'delayed' && this.#delayed.defer(probe, flow, afterMs);
  }

  #syncOf(flow: FlowFields): UnprotectedFlows | null {
    const { sync, domain } = this.#context;
    return this.admission.isSync(flow) && domain.isForwarded(flow) ? sync : null;
  }

  /**
   * Rule K4: also a flow that a helper expects something of. A TFTP request is never answered itself, only from another port.
   * The kernel bounds such flows by its limit of expectations.
   */
  #isAdmitted(probe: FlowKeyProbe, flow: FlowFields): boolean {
    if (this.admission.isAdmitted(flow)) return true;
    const { expectations } = this.window;
    if (expectations.waiting === 0 || !expectations.isAwaited(probe.text())) return false;
    return this.admission.passes(flow);
  }

  #onDestroy(probe: FlowKeyProbe, flow: FlowFields, portId: number): void {
    const isKnown = this.window.isKnown(probe);
    this.#delayed.close(probe);
    if (!isKnown && isClosedTcp(flow)) return;
    this.#lookups.forget(probe);
    if (isKnown) this.destroys.handle(probe, flow, portId);
    // It may be the late DESTROY of an earlier flow. A delayed flow is looked up when it is due.
    else if (
      this.admission.rules.of(flow).mode !== 'delayed' &&
      this.admission.isAdmitted(flow) &&
      !this.isFull
    )
      this.#lookups.add(probe, flow);
  }

  #create(probe: FlowKeyProbe, flow: FlowFields, generation = 0): void {
    if (this.isFull) this.#refuse();
    else this.window.create(probe, flow, generation);
    // No other firewall has a flow without a generation.
    if (generation === 0) this.window.expedite();
  }

  #refuse(): void {
    const { counters, clock, logger, state } = this.#context;
    counters.tableFull += 1;
    if (clock.nowMs() - this.#warnedAtMs < warnIntervalMs) return;
    this.#warnedAtMs = clock.nowMs();
    logger.warn(
      { flowsMax: state.flowsMax, leftOut: counters.tableFull },
      'the flow table is full: further flows are not replicated until others end',
    );
  }

  readonly #onLookedUp = (entry: FlowFields): void => {
    // The kernel says DESTROY a moment before it takes the entry out.
    if (entry.status & dying) return;
    const probe = this.#probe.set(entry);
    if (this.window.isKnown(probe)) this.#learn(probe, entry);
    else if (this.#isAdmitted(probe, entry) && this.#context.domain.contains(entry)) {
      this.#create(probe, entry);
    }
  };

  /**
   * A helper that expects something may have rewritten its packet: the kernel announces no shift of sequence numbers. A flow
   * that was not admitted is now; one that was not heard of is about to be, since helpers come before the NEW.
   */
  #lookUpMaster(master: FlowKeyFields): void {
    const flow = new FlowRecord();
    flow.copyKeyFrom(master);
    this.#lookups.add(this.#probe.set(master), flow);
  }

  /** What the kernel has come to know of a flow without an event. */
  #learn(probe: FlowKeyProbe, entry: FlowFields): void {
    const { attributes } = entry;
    if ((attributes & sequenceAdjust) === 0) return;
    entry.attributes = attributes & (sequenceAdjust | FlowAttribute.status);
    this.#merge(probe, entry);
    entry.attributes = attributes;
  }
}
