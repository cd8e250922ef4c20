import {
  type ExpectationFields,
  FlowAttribute,
  type FlowFields,
  type FlowKeyFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import type { Domain } from '../flows/domain.ts';
import { KeyMemory } from '../flows/key-memory.ts';
import type { ReplicationRules } from '../flows/replication-rules.ts';
import { isClosedTcp, isOpenTcp } from '../flows/tcp-tracking.ts';
import type { ClusterState } from '../log/cluster-state.ts';
import type { ReplicatorCounters } from '../metrics.ts';
import type { CaptureOptions } from '../options.ts';
import { type Consensus, type Kernel, KernelEventKind, type Logger } from '../ports.ts';
import { Admission } from './admission.ts';
import { CaptureWindow } from './capture-window.ts';
import { DelayedFlows } from './delayed-flows.ts';
import { Destroys, type DestroysDependencies } from './destroys.ts';
import { FlowLookups } from './flow-lookups.ts';
import { PendingKind } from './pending-flows.ts';
import { TableLimit } from './table-limit.ts';
import { Tombstones } from './tombstones.ts';

/** Receives the events of forwarded flows in mode `sync`. */
export interface SyncEvents {
  onNew(flow: FlowFields): void;
  /** The flow has a reply, and is neither in the table nor on its way there. */
  onReplied(flow: FlowFields): void;
}

export interface CaptureDependencies extends Omit<DestroysDependencies, 'window' | 'tombstones'> {
  readonly rules: ReplicationRules;
  readonly sync: SyncEvents | null;
  /** Whether the kernel may have flows that capture has missed. */
  readonly hasGap: () => boolean;
  readonly kernel: Kernel;
  readonly consensus: Consensus;
  readonly state: Pick<ClusterState, 'members'>;
  readonly logger: Logger;
  readonly domain: Domain;
  readonly counters: ReplicatorCounters;
  /** How many flows the table may hold (rule T3). */
  readonly flowsMax: () => number;
  /** The epoch is not this node's any more, or too much is uncommitted: capture must start anew (rule A2). */
  readonly onLostSequence: () => void;
  /** A flow could not be looked up, and only a resync finds it. */
  readonly onLostEvents: () => void;
}

const { seenReply, assured, dying } = ConntrackStatus;
const sequenceAdjust = FlowAttribute.sequenceAdjustOriginal | FlowAttribute.sequenceAdjustReply;
const specialAttributes =
  FlowAttribute.master |
  FlowAttribute.labels |
  FlowAttribute.helper |
  FlowAttribute.synproxy |
  sequenceAdjust;
/** A session may depend on a change of these, and early copies carry only new flows. */
const promptAttributes = specialAttributes | FlowAttribute.sctp | FlowAttribute.dccp;
const newbornsRemembered = 1 << 17;

/** An event tells a connection's state only when it has changed: not of one that was picked up in the middle. */
const hasState = ({ protocol, attributes }: FlowFields): boolean =>
  protocol !== Protocol.tcp || (attributes & FlowAttribute.tcp) !== 0;

/**
 * Notes of the events of flows that were not admitted yet. `special` ones carried a master, labels, a helper or what
 * synproxy has done, which later events lack; a flow that is not remembered may have as well (rule K4).
 */
const Newborn = { plain: 1, special: 2 } as const;

/** Kernel events to flow operations, on the active node only. */
export class Capture {
  readonly admission: Admission;
  readonly #dependencies: CaptureDependencies;
  readonly #window: CaptureWindow;
  readonly #newborns = new KeyMemory(newbornsRemembered);
  readonly #tombstones: Tombstones;
  readonly #lookups: FlowLookups;
  readonly #delayed: DelayedFlows;
  readonly #destroys: Destroys;
  readonly #limit: TableLimit;
  readonly #probe = new FlowKeyProbe();

  constructor(
    options: CaptureOptions & { readonly node: string; readonly retryMs: number },
    dependencies: CaptureDependencies,
  ) {
    const { clock } = dependencies;
    this.admission = new Admission(options, dependencies.rules);
    this.#dependencies = dependencies;
    this.#window = new CaptureWindow(options, {
      ...dependencies,
      onLostSequence: () => {
        this.stop();
        dependencies.onLostSequence();
      },
    });
    this.#limit = new TableLimit(dependencies);
    this.#tombstones = new Tombstones(clock);
    this.#lookups = new FlowLookups(
      { flowsMax: options.lookupsMax },
      {
        ...dependencies,
        onFound: (entry) => this.#onLookedUp(entry),
        onDone: () => this.flushEvents(),
      },
    );
    this.#delayed = new DelayedFlows({
      clock,
      hasCapacity: () => this.#lookups.hasCapacity && this.hasRoom,
      onDue: (probe, flow) => this.#lookups.add(probe, flow),
      flush: () => this.flushEvents(),
    });
    this.#destroys = new Destroys(options, {
      ...dependencies,
      window: this.#window,
      tombstones: this.#tombstones,
    });
  }

  get running(): boolean {
    return this.#window.isOpen;
  }

  get lastProposed(): number {
    return this.#window.lastProposed;
  }

  /** The batch that has, or will have, the newest change. */
  get lastPending(): number {
    return this.#window.lastPending;
  }

  get lastApplied(): number {
    return this.#window.lastApplied;
  }

  /** For how long something is known to have happened that is not in the log; 0: everything is. */
  get oldestUncommittedMs(): number {
    const { oldestUncommittedMs } = this.#window;
    return Math.max(oldestUncommittedMs, this.#lookups.oldestMs, this.#delayed.overdueMs);
  }

  /** Whether every change that was captured until then is applied. */
  isCommittedUntil(atMs: number): boolean {
    const { uncommitted, oldestUncommittedMs } = this.#window;
    return uncommitted === 0 || this.#dependencies.clock.nowMs() - oldestUncommittedMs > atMs;
  }

  /** Begins the sequence of an epoch that this node holds (rule A2). */
  start(group: string, epoch: number): void {
    this.stop();
    this.#newborns.clear();
    this.#tombstones.clear();
    this.#window.open(group, epoch);
  }

  /** Proposes all that is pending at once; what the node proposes after this comes behind it in the log. */
  flushAll(): void {
    this.#delayed.expedite();
    if (this.running) this.#lookups.run();
    this.#window.flushAll();
  }

  /** Forgets everything that is not applied: the next epoch's reconcile finds it again. */
  stop(): void {
    this.#window.close();
    this.#lookups.clear();
    this.#delayed.clear();
    this.#destroys.clear();
  }

  /** Own batches before `nextSequence` are applied. */
  acknowledge(nextSequence: number): void {
    this.#window.acknowledge(nextSequence);
  }

  /** Whether an address has left recently, and no activation has followed. */
  get hasLostAddress(): boolean {
    return this.#destroys.areSuspended;
  }

  /**
   * Rule K6: from now on until the next activation nothing is said to have ended. When there is none, the traffic has stayed here,
   * and it was another address: what it took with it has ended.
   */
  onAddressLost(): void {
    if (!this.running) return;
    this.#destroys.suspend();
    // The next node may be about to activate.
    this.flush();
  }

  /** One kernel event, caused by the program with this port id or by packets (0). Call `flushEvents` after the last of a batch. */
  handle(kind: number, flow: FlowFields, portId = 0): void {
    const probe = this.#probe.set(flow);
    if (!this.#dependencies.domain.contains(flow)) {
      this.#dependencies.counters.outsideDomain += 1;
    } else if (kind === KernelEventKind.destroy) {
      this.#onDestroy(probe, flow, portId);
    } else if (kind === KernelEventKind.new) {
      this.#onNew(probe, flow);
    } else {
      this.#onUpdate(probe, flow);
    }
  }

  /** A helper expects something on this node, or does so no more. Call `flushEvents` as after events. */
  handleExpectation(kind: number, expectation: ExpectationFields): void {
    if (!this.running) return;
    const { expectations } = this.#window;
    if (kind === KernelEventKind.destroy) expectations.gone(expectation);
    else {
      expectations.made(expectation);
      this.#lookUpMaster(expectation.master);
    }
  }

  /** The received batch is handled: propose if the window is due. */
  flushEvents(): void {
    if (this.running) this.#lookups.run();
    this.#window.flush();
  }

  /** Proposes soon what a resync or an operator has changed. */
  flush(): void {
    this.#window.expedite();
    this.flushEvents();
  }

  /** Whether a dump may report more flows without the window growing beyond what is good for it. */
  get hasRoom(): boolean {
    return this.#window.hasRoom;
  }

  /** Whether the table has reached its limit (rule T3). */
  get isFull(): boolean {
    return this.#limit.isFull(this.#window.uncommitted);
  }

  /** Resolves when there is room. */
  roomForMore(): Promise<void> {
    return this.#window.roomForMore();
  }

  /** A flow that a dump shows and the table has otherwise (`known`) or lacks; `whole` entries carry every attribute. */
  report(flow: FlowFields, known: boolean): void {
    if (!this.running) return;
    const probe = this.#probe.set(flow);
    if (this.#window.pendingKind(probe) >= 0) return;
    if (known) this.#window.put(probe, PendingKind.update, flow);
    else if (this.isDue(flow)) {
      // Without a gap, a flow that is not ASSURED is one whose reply is about to be held.
      const replied = this.#dependencies.hasGap() ? seenReply : assured;
      if (flow.status & replied) this.#syncOf(flow)?.onReplied(flow);
      this.#create(probe, flow, false);
    }
  }

  /** Whether an admitted flow should be in the table by now. A flow in mode `delayed` whose age is not known is. */
  isDue(flow: FlowFields): boolean {
    if (this.admission.rules.of(flow).mode !== 'delayed') return true;
    return !isClosedTcp(flow) && !this.#delayed.isWaiting(this.#probe.set(flow));
  }

  /** A whole entry whose first reply the kernel holds. Call `hurry` after the last. @returns false if it has to be offered again later */
  offer(entry: FlowFields): boolean {
    const probe = this.#probe.set(entry);
    const pending = this.#window.pendingKind(probe);
    // A pending change may be newer than the entry.
    if (!this.running || (pending >= 0 && pending !== PendingKind.delete)) return false;
    this.#window.create(probe, entry);
    return true;
  }

  /** An offered flow's reply passes before the commit. It is then as safe as one in mode `async`. */
  copy(entry: FlowFields): void {
    if (this.#window.isKnown(this.#probe.set(entry))) this.#window.copy(entry);
  }

  hurry(): void {
    this.#window.hurry();
  }

  /** Whether a change of the flow is not applied yet. */
  isPending(flow: FlowFields): boolean {
    return this.running && this.#window.pendingKind(this.#probe.set(flow)) >= 0;
  }

  /** Whether the log has a flow with this key, is about to have one, or has just lost one. */
  hasLogged(flow: FlowFields): boolean {
    const probe = this.#probe.set(flow);
    return this.#window.isKnown(probe) || this.isPending(flow) || this.#tombstones.has(probe);
  }

  /** Whether the flow's row is about to be deleted or replaced. */
  isEnding(flow: FlowFields): boolean {
    const pending = this.#window.pendingKind(this.#probe.set(flow));
    return pending === PendingKind.delete || pending === PendingKind.replace;
  }

  /** A flow whose life a dump shows to have moved: refreshes emit no event. */
  touch(flow: FlowFields): void {
    if (!this.running) return;
    const probe = this.#probe.set(flow);
    if (this.#window.pendingKind(probe) >= 0) return;
    this.#window.put(probe, PendingKind.touch, flow);
    this.#dependencies.counters.touches += 1;
  }

  /** A flow whose row shall go: surely gone from the kernel (rule K9), or out of the domain (rule K1). */
  reportGone(flow: FlowFields): void {
    const probe = this.#probe.set(flow);
    if (!this.running || this.#destroys.areSuspended || this.#window.pendingKind(probe) >= 0)
      return;
    this.#window.put(probe, PendingKind.delete, flow);
  }

  /** A flow that this node itself has deleted in the kernel; call `flush` behind the last. */
  deleted(flow: FlowFields): void {
    if (!this.running) return;
    const probe = this.#probe.set(flow);
    this.#lookups.forget(probe);
    if (this.#window.isKnown(probe)) this.#destroys.end(probe, flow);
  }

  /** A flow that this node itself has changed in the kernel, in the attributes that it carries; call `flush` behind the last. */
  changed(flow: FlowFields): void {
    if (!this.running) return;
    const probe = this.#probe.set(flow);
    if (this.#window.isKnown(probe)) this.#window.merge(probe, flow);
  }

  #onNew(probe: FlowKeyProbe, flow: FlowFields): void {
    this.#destroys.onReuse(probe);
    this.#syncOf(flow)?.onNew(flow);
    if (this.#window.isKnown(probe)) this.#recreate(probe, flow);
    else if (!this.#isAdmitted(probe, flow) || this.#isDeferred(probe, flow)) {
      this.#dependencies.counters.notAdmitted += 1;
      const special = (flow.attributes & specialAttributes) !== 0;
      this.#newborns.remember(probe, special ? Newborn.special : Newborn.plain);
    } else if (this.#tombstones.has(probe)) this.#lookups.add(probe, flow);
    else this.#create(probe, flow);
  }

  #onUpdate(probe: FlowKeyProbe, flow: FlowFields): void {
    if (this.#window.isKnown(probe)) this.#merge(probe, flow);
    else if (!this.#isAdmitted(probe, flow) || this.#isDeferred(probe, flow)) {
      this.#dependencies.counters.notAdmitted += 1;
      if (flow.attributes & specialAttributes) this.#newborns.remember(probe, Newborn.special);
    } else {
      if (flow.status & seenReply) this.#syncOf(flow)?.onReplied(flow);
      if (this.#isWhollyKnown(probe) && hasState(flow)) this.#create(probe, flow);
      else this.#lookups.add(probe, flow);
    }
  }

  /** The standbys also learn early that a handshake is complete, or the next MASTER would let the idle connection expire. */
  #merge(probe: FlowKeyProbe, flow: FlowFields): void {
    if (flow.attributes & promptAttributes) this.#window.expedite();
    this.#window.merge(probe, flow, isOpenTcp(flow) && this.#isAsync(flow));
  }

  #isAsync(flow: FlowFields): boolean {
    return this.admission.rules.of(flow).mode === 'async';
  }

  #isDeferred(probe: FlowKeyProbe, flow: FlowFields): boolean {
    const { mode, afterMs } = this.admission.rules.of(flow);
    return mode === 'delayed' && this.#delayed.defer(probe, flow, afterMs);
  }

  #syncOf(flow: FlowFields): SyncEvents | null {
    const { sync, domain } = this.#dependencies;
    return sync !== null && this.admission.isSync(flow) && domain.isForwarded(flow) ? sync : null;
  }

  /**
   * Rule K4: also a flow that a helper expects something of. A TFTP request is never answered itself, only from another port.
   * The kernel bounds such flows by its limit of expectations.
   */
  #isAdmitted(probe: FlowKeyProbe, flow: FlowFields): boolean {
    if (this.admission.isAdmitted(flow)) return true;
    const { expectations } = this.#window;
    if (expectations.waiting === 0 || !expectations.isAwaited(probe.text())) return false;
    return this.admission.passes(flow);
  }

  /** Its NEW was seen, carried nothing that this event lacks, and nothing was said of its end (rules K3, K4). */
  #isWhollyKnown(probe: FlowKeyProbe): boolean {
    if (this.#window.names(probe) || this.#tombstones.has(probe)) return false;
    return this.#newborns.recall(probe) === Newborn.plain;
  }

  #onDestroy(probe: FlowKeyProbe, flow: FlowFields, portId: number): void {
    this.#lookups.forget(probe);
    this.#delayed.close(probe);
    if (this.#window.isKnown(probe)) this.#destroys.handle(probe, flow, portId);
    else this.#onStrangerDestroyed(probe, flow);
  }

  /** Rule K3: a flow that was worth replicating and is unknown has perhaps ended before its own NEW. */
  #onStrangerDestroyed(probe: FlowKeyProbe, flow: FlowFields): void {
    const { admission } = this;
    // A delayed flow is looked up when it is due.
    if (admission.rules.of(flow).mode === 'delayed') return;
    if (!admission.isAdmitted(flow) || this.isFull) return;
    this.#tombstones.add(probe);
    this.#lookups.add(probe, flow);
  }

  /** Rule K2: a tuple that is born again is another flow, nothing of the old one is kept. */
  #recreate(probe: FlowKeyProbe, flow: FlowFields): void {
    const admitted = this.admission.isAdmitted(flow) && !this.#isDeferred(probe, flow);
    const kind = admitted ? PendingKind.replace : PendingKind.delete;
    this.#window.put(probe, kind, flow, admitted && this.#isAsync(flow));
    if (!admitted) this.#newborns.remember(probe, Newborn.special);
    // A dump may have logged this very flow. If its reply has passed another firewall, no event will show that.
    if (!this.admission.isAdmitted(flow)) this.#lookups.add(probe, flow);
  }

  #create(probe: FlowKeyProbe, flow: FlowFields, isCopied = this.#isAsync(flow)): void {
    if (this.isFull) this.#limit.refuse();
    else this.#window.create(probe, flow, isCopied);
  }

  #onLookedUp(entry: FlowFields): void {
    // The kernel says DESTROY a moment before it takes the entry out.
    if (entry.status & dying) return;
    const probe = this.#probe.set(entry);
    if (this.#window.isKnown(probe)) this.#learn(probe, entry);
    else if (this.#isAdmitted(probe, entry) && this.#dependencies.domain.contains(entry)) {
      this.#create(probe, entry);
    }
  }

  /**
   * A helper that expects something may have rewritten its packet: the kernel announces no shift of sequence numbers. A flow
   * that was not admitted is now; one that was not heard of is about to be, since helpers come before the NEW.
   */
  #lookUpMaster(master: FlowKeyFields): void {
    const probe = this.#probe.set(master);
    if (!this.#window.isKnown(probe) && this.#newborns.recall(probe) === 0) return;
    const flow = new FlowRecord();
    flow.copyKeyFrom(master);
    this.#lookups.add(probe, flow);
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
