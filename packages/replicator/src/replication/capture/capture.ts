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

/**
 * Turns the kernel's conntrack events into flow operations for the Raft log. It runs only on the active node. Operations are gathered for a
 * short time, the *window*, and proposed as one batch. A committed flow is a *row* of the replicated table.
 */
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

  /** The age of the oldest known change that is not in the log yet; 0 if there is none. */
  get oldestUncommittedMs(): number {
    const { oldestUncommittedMs } = this.window;
    return Math.max(oldestUncommittedMs, this.#lookups.oldestMs, this.#delayed.overdueMs);
  }

  /**
   * Like `oldestUncommittedMs`, minus the time for which a long window delays changes on purpose. So a high value shows that the log hangs.
   */
  get overdueMs(): number {
    return Math.max(this.window.overdueMs, this.#lookups.oldestMs, this.#delayed.overdueMs);
  }

  /** Whether every change that was captured until `atMs` is applied. */
  isCommittedUntil(atMs: number): boolean {
    const { uncommitted, oldestUncommittedMs } = this.window;
    return uncommitted === 0 || this.#context.clock.nowMs() - oldestUncommittedMs > atMs;
  }

  /** Whether the flow has an operation that is not applied. */
  isPending(flow: FlowFields): boolean {
    return this.window.pendingKind(this.#probe.set(flow)) !== 0;
  }

  /**
   * Starts capture. The log must already have made this node the active node for `epoch`, a numbered period (rule A2). Each epoch numbers
   * its batches from 1.
   */
  start(epoch: number): void {
    this.stop();
    this.#delayed.forgetNotes();
    this.window.reset(epoch);
  }

  /** Ends the delays of the mode `delayed`, and proposes all pending operations at once. This node's later proposals follow them in the log. */
  flushAll(): void {
    this.#delayed.expedite();
    this.flushEvents();
    this.window.flushAll();
  }

  /** Discards all changes that are not applied yet. The resync of the next epoch finds them again. */
  stop(): void {
    this.window.reset(0);
    this.#lookups.forget();
    this.#delayed.expedite();
    this.destroys.clear();
  }

  /**
   * These addresses were removed from this firewall, and the kernel destroys the flows that are masqueraded to them. Those flows may go on
   * through the next MASTER, so their deletes are deferred. If no other node becomes active, the traffic has stayed here, and a later
   * resync deletes their rows.
   *
   * @param hasVip whether one of the addresses is a VIP of this group
   */
  onAddressesLost(addresses: readonly string[], hasVip: boolean): void {
    if (!this.running || addresses.length === 0) return;
    const { lostAddresses } = this.destroys;
    if (hasVip) lostAddresses.addVip();
    for (const address of addresses) lostAddresses.add(address);
    // Pending operations are proposed now. Another node may be about to become active, and the log then refuses this node's batches.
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

  /**
   * A new flow's reply has passed without being held. In the mode `sync`, a reply should be held until its flow is replicated, so the flow
   * is counted as unprotected, even while capture is stopped.
   */
  noteUnheld(flow: FlowFields): void {
    if (flow.status & seenReply) this.#syncOf(flow)?.onReplied(flow);
  }

  /**
   * Logs a new connection, which comes from the data thread with all its attributes. `generation` is a number that distinguishes it from
   * other connections with the same tuple. A connection in the mode `sync` is committed soon, because only the log keeps it if all
   * firewalls lose power at once.
   */
  open(flow: FlowFields, generation: number): void {
    const probe = this.#probe.set(flow);
    this.destroys.onReuse(probe);
    this.#lookups.forget(probe);
    if (this.admission.isSync(flow)) this.window.shorten();
    // An existing row is overwritten without a delete. The row may be of this same connection, and a delete would then remove kernel
    // entries that are in use.
    if (this.window.isKnown(probe)) this.window.create(probe, flow, generation);
    else this.#create(probe, flow, generation);
  }

  /** Logs a change that came from another firewall or from an operator, and that is already written to this kernel. */
  adopt(flow: FlowFields): void {
    const probe = this.#probe.set(flow);
    this.destroys.onReuse(probe);
    if (this.window.isKnown(probe)) this.#merge(probe, flow);
    else this.#lookups.add(probe, flow);
  }

  /** Logs a mark that an operator has set in this kernel. A flow in the mode `delayed` that is too young to be replicated keeps waiting. */
  marked(flow: FlowFields): void {
    if (this.running && !this.#delayed.isWaiting(this.#probe.set(flow))) this.adopt(flow);
  }

  /** An event of a conntrack expectation in this kernel. Call `flushEvents` afterwards. */
  handleExpectation(kind: number, expectation: ExpectationFields): void {
    if (!this.running) return;
    const { expectations } = this.window;
    if (kind === KernelEventKind.destroy) expectations.gone(expectation);
    else {
      expectations.made(expectation);
      this.#lookUpMaster(expectation.master);
    }
  }

  /** Starts the waiting look-ups, and proposes the window if it is due. Call this after a batch of events. */
  flushEvents(): void {
    if (this.running) void this.#lookups.run(this.#onLookedUp, () => this.flushEvents());
    this.window.flush();
  }

  /** Proposes soon what a resync or an operator has changed. */
  flush(): void {
    this.window.expedite();
    this.flushEvents();
  }

  /**
   * Whether the table has reached its limit of flows, counting uncommitted ones. Applying a batch never refuses a flow, so the limit is
   * enforced here. A resync adds the skipped flows when there is capacity again.
   */
  get isFull(): boolean {
    const { table, state } = this.#context;
    return table.size + this.window.uncommitted >= state.flowsMax;
  }

  /**
   * Logs a flow that a resync has found in the kernel.
   *
   * @param known true if its row differs and needs an update, false if the flow has to be created
   * @returns whether the flow goes to the log
   */
  report(flow: FlowFields, known: boolean): boolean {
    const probe = this.#probe.set(flow);
    if (!this.running || this.window.pendingKind(probe)) return false;
    if (known) {
      this.window.put(probe, PendingKind.update, flow);
      return true;
    }
    if (!this.isDue(flow)) return false;
    // In the mode `sync`, a flow that has a reply and no row may be unprotected: its reply may have passed before it was replicated. But if
    // capture has missed no events (no gap), a flow that is not ASSURED yet is merely new, and its reply is about to be held.
    const replied = this.#context.hasGap() ? seenReply : assured;
    if (flow.status & replied) this.#syncOf(flow)?.onDumped(flow);
    const hasCapacity = !this.isFull;
    this.#create(probe, flow);
    return hasCapacity;
  }

  /**
   * Whether a flow that qualifies for replication (see `Admission`) should be in the table by now. A flow in the mode `delayed` whose age
   * is unknown counts as due.
   */
  isDue(flow: FlowFields): boolean {
    if (this.admission.rules.of(flow).mode !== 'delayed') return true;
    return !isClosedTcp(flow) && !this.#delayed.isWaiting(this.#probe.set(flow));
  }

  /** Logs the flow's new timeout, which a dump has shown. The kernel sends no event when a packet renews a timeout. */
  touch(flow: FlowFields): void {
    const probe = this.#probe.set(flow);
    if (!this.running || this.window.pendingKind(probe)) return;
    this.window.put(probe, PendingKind.touch, flow);
    this.#context.counters.touches += 1;
  }

  /**
   * Deletes a row for a resync: the kernel surely lacks the flow (rule K9), or the replication filter now excludes it (rule K1).
   *
   * @returns whether the delete goes to the log
   */
  reportGone(flow: FlowFields): boolean {
    const probe = this.#probe.set(flow);
    if (!this.running || this.window.pendingKind(probe)) return false;
    if (this.destroys.isDelayed(probe)) return false;
    this.window.put(probe, PendingKind.delete, flow);
    return true;
  }

  /**
   * Logs the delete of a flow that this node has itself deleted in the kernel. Call `flush` after the last one.
   *
   * @returns whether a delete goes to the log
   */
  deleted(flow: FlowFields): boolean {
    if (!this.running) return false;
    const probe = this.#probe.set(flow);
    this.#lookups.forget(probe);
    if (!this.window.isKnown(probe)) return false;
    this.destroys.end(probe, flow, true);
    return true;
  }

  /**
   * If a NEW event has the tuple of a known flow, it is of another connection. So the old row is deleted, and none of its attributes is
   * kept.
   */
  #onNew(probe: FlowKeyProbe, flow: FlowFields): void {
    this.destroys.onReuse(probe);
    this.#syncOf(flow)?.onNew(flow);
    if (this.window.isKnown(probe)) {
      this.window.end(probe, flow);
      // The deleted row may be of this same flow, if a resync logged it before this event was handled. The look-up then logs the flow
      // again.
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
   * Whether the flow is to be replicated by now. That includes an unreplied flow with an expectation (rule K4): a TFTP request never gets a
   * reply, because the server answers from another port. The kernel's limit of expectations bounds the number of such flows.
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
    // The flow has no row. This may be the late DESTROY of the tuple's earlier connection, so a look-up checks whether the kernel has a
    // newer connection. A flow in the mode `delayed` is looked up anyway when it is due.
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
    // The data thread sends only flows with a generation directly to the standbys. Any other flow reaches them through the log alone, so
    // its commit must not wait.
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
    // The kernel sends DESTROY a moment before it removes the entry, so a look-up can still find it.
    if (entry.status & dying) return;
    const probe = this.#probe.set(entry);
    if (this.window.isKnown(probe)) this.#learn(probe, entry);
    else if (this.#isAdmitted(probe, entry) && this.#context.domain.contains(entry)) {
      this.#create(probe, entry);
    }
  };

  /**
   * Looks up the master flow of a new expectation. The helper may have rewritten a packet, and the kernel sends no event for the resulting
   * sequence adjustment. If the master flow has no row yet, the look-up also logs it. Such a flow may be unreplied, or its NEW event may be
   * still to come, because the helper runs before that event.
   */
  #lookUpMaster(master: FlowKeyFields): void {
    const flow = new FlowRecord();
    flow.copyKeyFrom(master);
    this.#lookups.add(this.#probe.set(master), flow);
  }

  /** Logs the sequence adjustment that a look-up has found. The kernel sets it without an event. */
  #learn(probe: FlowKeyProbe, entry: FlowFields): void {
    const { attributes } = entry;
    if ((attributes & sequenceAdjust) === 0) return;
    entry.attributes = attributes & (sequenceAdjust | FlowAttribute.status);
    this.#merge(probe, entry);
    entry.attributes = attributes;
  }
}
