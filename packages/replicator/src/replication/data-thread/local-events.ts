/**
 * Turns the events of this kernel into pending records, and passes the events on to the main thread. A pending record is a connection of which
 * this node knows more than the log does. Its generation is a number that orders the connections of one tuple; 0 stands for the connection that
 * the log has.
 *
 * A replicated tuple is in one of three states here:
 *
 *   new      `NewEntries` has a note of it, and there is no record. The kernel has made an entry, but the flow is not due for replication:
 *            usually it has had no reply yet. A SYN flood stays in this state, which allocates nothing.
 *   pending  It has a record. The event that makes the flow due opens the record, with a new generation. Later events are merged into it.
 *   logged   It has neither a note nor a record. A later event makes a record with the generation 0, unless the log brings the change to
 *            the standbys soon enough.
 *
 * An event has only the attributes that have changed. If the record cannot be built from events alone, its entry is `partial`, and
 * `complete` looks the flow up before anything is written to the kernel.
 *
 * Each event goes to the main thread with a value: a generation if it starts a connection in the log, 0 for any other change, or `withheld` if
 * the log must ignore it. On the active node, a record may be young for its first 200 ms (`YoungConnections`). Its events are then `absorbed`:
 * the main thread gets the record later instead.
 *
 * Invariants:
 * - The next connection of a tuple has a higher generation than the record that it replaces.
 * - Every `partial` record waits in `#partial`. After its look-up it is `present`, `deleted` or removed.
 * - With several CPUs, the DESTROY of one connection can follow the NEW of the next. Such an event must not end the newer connection's record.
 *
 * Example, on the active node: a SYN causes a NEW, and the tuple is new. The SYN-ACK causes an UPDATE, which opens a record and sends it to the
 * standbys. The record is young, so it absorbs that event and the ACK's. After 200 ms the main thread gets one event, in ESTABLISHED.
 */

import { FlowAttribute, type FlowFields, FlowKeyProbe, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol, TcpState } from '@raftwall/netlink/constants';
import { invariant } from '../../base/invariant.ts';
import { KernelEventKind } from '../../base/ports.ts';
import { sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { mergeFlow, promptAttributes, specialAttributes } from '../flows/merge-flow.ts';
import {
  checksWindows,
  isClosedTcp,
  isHalfOpenTcp,
  isOpenTcp,
  isReplied,
} from '../flows/tcp-tracking.ts';
import { isSuspectDestroy } from '../kernel/entry-timeouts.ts';
import type { DataContext } from './context.ts';
import type { FreezeWatch } from './freeze-watch.ts';
import { DataEvent, withheld } from './messages/channel.ts';
import { repeatMs } from './messages/peer-message.ts';
import { Note } from './new-entries.ts';
import { isRevised, phaseOf } from './records/merge.ts';
import type { Pending } from './records/pending.ts';
import type { Reports } from './reports.ts';

/**
 * When raftwall writes another firewall's open flow to this kernel, the timeout is always longer than this. So an entry that expires within
 * this time of the record's last change must be an earlier entry with the same key.
 */
const freshMs = 500;

/** Returned in place of an event's value if the event was merged into a young connection's record. The main thread does not get the event. */
const absorbed = -2;

/** Is called for each event of a replicated tuple, before the event changes any record. */
export type EventObserver = (key: FlowKeyProbe, kind: number, entry: FlowFields) => void;

export class LocalEvents {
  readonly #context: DataContext;
  readonly #reports: Reports;
  readonly #freeze: FreezeWatch;
  readonly #observe: EventObserver;
  readonly #key = new FlowKeyProbe();
  #partial: Pending[] = [];

  constructor(context: DataContext, reports: Reports, freeze: FreezeWatch, observe: EventObserver) {
    this.#context = context;
    this.#reports = reports;
    this.#freeze = freeze;
    this.#observe = observe;
  }

  get hasPartial(): boolean {
    return this.#partial.length > 0;
  }

  onEvent(kind: number, entry: FlowFields, portId: number): void {
    const context = this.#context;
    // When two packets race to create one flow, the kernel gives the loser a second entry with the same tuple for one second. That entry's
    // events are ignored here.
    const group = entry.status & ConntrackStatus.natClash ? -1 : context.groupOf(entry);
    let value = 0;
    if (group >= 0) {
      const key = this.#key.set(entry);
      const known = context.records.find(key);
      this.#observe(key, kind, entry);
      if (kind === KernelEventKind.destroy) value = this.#onDestroy(known, entry, portId);
      else if (context.isActive(group) || (portId === 0 && context.options.applier.writesKernel)) {
        if (kind === KernelEventKind.new) this.#onNew(known);
        value = this.#onChange(
          known,
          entry,
          group,
          kind === KernelEventKind.update && portId === 0,
        );
      }
      if (value === absorbed) return;
      if (known !== undefined) context.feed.young.release(known);
      if (entry.attributes & promptAttributes) context.feed.expedite();
      if (value > 0 || !this.#isExpected(kind, entry, group)) context.feed.shorten();
    }
    if (portId !== 0) context.feed.shorten();
    context.feed.addKernelEvent(kind, entry, value, portId);
  }

  /**
   * Whether the event is routine, so that the main thread can get it late. The DESTROY of an entry with time left is not routine, because
   * it may be the first sign that an address was removed. On a standby, events other than DESTROY are not routine either, because they show
   * that packets pass.
   */
  #isExpected(kind: number, entry: FlowFields, group: number): boolean {
    if (kind === KernelEventKind.destroy) return !isSuspectDestroy(entry, 0);
    return this.#context.isActive(group);
  }

  /** Makes the record of a new connection that a look-up has found, and no event has shown. `entry` must have all attributes. */
  open(entry: FlowFields, group: number, event: number = DataEvent.found, ageMs = 0): Pending {
    const known = this.#context.records.find(this.#key.set(entry));
    const record = this.#open(known, entry, group, ageMs);
    this.#context.feed.add(event, entry, record.generation);
    this.#publish(record, true);
    return record;
  }

  /**
   * Makes the records of flows in the mode `delayed` whose delay is over. From now on they are pending like other new flows, even if this
   * node is no longer active.
   */
  async openDelayed(keys: readonly FlowFields[]): Promise<void> {
    const context = this.#context;
    context.feed.counts.lookups += keys.length;
    await context.lookUp(keys, (entry, group) => {
      if (!context.admission.isAdmitted(entry) || isClosedTcp(entry)) return;
      if (context.records.find(this.#key.set(entry))?.entry === 'present') return;
      // If the replicated table is full, the flow gets no record. The main thread still gets an event, so that it counts the refused flow.
      if (context.role(group).isTableFull) context.feed.add(DataEvent.found, entry);
      else this.open(entry, group, DataEvent.found, context.timeouts.idleMs(entry));
    });
  }

  /**
   * Makes a record of an entry that has changes which the log lacks, and sends the record. If the key has a record already, that record is
   * newer and stays.
   */
  share(entry: FlowFields): void {
    const group = this.#context.groupOf(entry);
    if (group >= 0 && this.#context.records.find(this.#key.set(entry)) === undefined)
      this.#publish(this.#add(entry, group, 0, 0), true);
  }

  /**
   * Looks up the master flow of a new expectation on a forwarding standby, because the flow's helper may have shifted the sequence numbers
   * without an event. On the active node, the main thread reads the offsets.
   */
  readOffsets(master: FlowFields): Promise<void> {
    const context = this.#context;
    return context.lookUp([master], (entry, group) => {
      if (context.role(group).forwards && isOpenTcp(entry))
        this.#onUpdate(context.records.find(this.#key.set(entry)), entry, group);
    });
  }

  /** Looks up the flows whose events lack attributes. */
  async complete(): Promise<void> {
    const { records, feed } = this.#context;
    const partial = this.#partial.splice(0, 1_000).filter((it) => !it.isRemoved);
    const flows = partial.map((it) => records.read(it, new FlowRecord()));
    const isWaiting = (it: Pending): boolean => !it.isRemoved && it.entry === 'partial';
    const onFound = (entry: FlowFields, _: number, position: number): void => {
      const [record, flow] = [partial[position]!, flows[position]!];
      if (!isWaiting(record) || !sameReply(entry, flow)) return;
      // The looked-up entry may already show the effect of events that are still unread. To keep the changes in order, the attributes that
      // the record has take precedence, and the entry supplies only the missing ones.
      flow.copyFrom(entry);
      mergeFlow(flow, records.read(record));
      records.store(record, flow);
      record.entry = 'present';
      feed.add(DataEvent.found, flow, record.generation);
      this.#publish(record, !isClosedTcp(flow));
    };
    feed.counts.lookups += flows.length;
    await this.#context.lookUp(flows, onFound).catch(() => feed.noteLoss(0));
    for (const record of partial.filter(isWaiting)) this.#onGone(record);
    feed.expedite();
  }

  #onNew(known: Pending | undefined): void {
    const { newEntries, nowMs } = this.#context;
    const { hash } = this.#key;
    // With several CPUs, an entry's DESTROY can overtake its NEW.
    const mayBeGone = newEntries.get(hash) >= Note.partial && newEntries.isRecent(hash, nowMs);
    newEntries.set(hash, mayBeGone ? Note.partial : Note.plain, nowMs);
    if (known !== undefined && known.entry !== 'missing') known.entry = 'deleted';
  }

  /**
   * @param isLaterPacket whether a packet after the entry's first one has caused the event, and not a program
   * @returns the event's value for the main thread
   */
  #onChange(
    known: Pending | undefined,
    entry: FlowFields,
    group: number,
    isLaterPacket: boolean,
  ): number {
    const context = this.#context;
    const { newEntries } = context;
    const { hash } = this.#key;
    if (!newEntries.has(hash)) {
      if (!this.#isRestarted(known, entry)) return this.#onUpdate(known, entry, group);
      newEntries.set(hash, Note.partial, context.nowMs);
    }
    if (!this.#isDue(entry, group, isLaterPacket)) {
      if (entry.attributes & specialAttributes) newEntries.set(hash, Note.partial, context.nowMs);
      return 0;
    }
    // If conntrack has picked up a TCP connection in mid-stream, the events lack its TCP state.
    const hasState = entry.protocol !== Protocol.tcp || entry.attributes & FlowAttribute.tcp;
    const isWhole = hasState && newEntries.get(hash) === Note.plain;
    // If this thread has been frozen, the event may be old, so the generation is dated back to the start of the freeze. Traffic leaves a
    // frozen firewall, so another firewall may have the tuple's next connection by now, and that connection must have the higher
    // generation.
    const ageMs = this.#freeze.eventAgeMs(context.nowMs);
    const record = this.#open(known, entry, group, ageMs);
    if (ageMs > 0 || !isWhole) return this.#lookUp(record);
    this.#publish(record, true);
    if (!isLaterPacket || !this.#mayWait(entry, group)) return record.generation;
    context.feed.young.add(record, context.nowMs);
    return absorbed;
  }

  /** Whether nothing depends on an early commit of this new connection. */
  #mayWait(entry: FlowFields, group: number): boolean {
    const { settings, admission } = this.#context;
    if (!settings.commitsRarely || !this.#context.logs(group)) return false;
    return (entry.attributes & promptAttributes) === 0 && !admission.isSync(entry);
  }

  /**
   * Whether a new handshake has reused the entry, which causes no NEW event. One sign is that the TCP state has gone back. The other is
   * that an entry which raftwall has created checks TCP windows: raftwall creates entries with `be_liberal`, and a reuse clears that flag.
   */
  #isRestarted(known: Pending | undefined, entry: FlowFields): boolean {
    if (isHalfOpenTcp(entry))
      return known?.phase !== TcpState.synReceived || (!known.isLocal && checksWindows(entry));
    if (known === undefined || known.phase <= TcpState.established) return false;
    return isOpenTcp(entry) && !this.#context.records.unwritten.has(known);
  }

  /**
   * Whether a new entry gets a pending record now. If not, the active node's main thread still gets the event, and may start to replicate
   * the flow later.
   */
  #isDue(entry: FlowFields, group: number, isLaterPacket: boolean): boolean {
    const { admission } = this.#context;
    const { mode, isTableFull } = this.#context.role(group);
    const isOneWay = isLaterPacket && !isReplied(entry) && admission.isAdmittedOneWay(entry);
    if (isTableFull || !(isOneWay || admission.isAdmitted(entry))) return false;
    if (mode !== 'active' || admission.rules.of(entry).mode !== 'delayed') return true;
    // A flow in the mode `delayed` normally gets no record yet. But one that has reused an old entry gets a record at once, because the
    // other firewalls would otherwise mistake it for the earlier connection.
    if (isHalfOpenTcp(entry) && entry.status & ConntrackStatus.assured) return true;
    // After a freeze of this thread, the flow's age is unknown, so its delay may be over already.
    return this.#freeze.eventAgeMs(this.#context.nowMs) > 0;
  }

  #onUpdate(known: Pending | undefined, entry: FlowFields, group: number): number {
    const context = this.#context;
    const { records, generations, nowMs } = context;
    if (isClosedTcp(entry))
      context.closedTuples.note(this.#key.hash, nowMs - this.#freeze.eventAgeMs(nowMs));
    if (known === undefined) {
      // A close always gets a record: this node may stop being active before the close is committed, and no later packet would cause the
      // event again.
      const isClosing = isClosingTcp(entry);
      const isLeftToLog = !isClosing && context.logs(group) && !context.settings.commitsRarely;
      if (isLeftToLog || context.admission.rules.of(entry).mode === 'none') return 0;
      const record = this.#add(entry, group, 0, isClosing ? 0 : generations.next());
      if (isClosing) this.#publish(record, false);
      else this.#lookUp(record);
      return 0;
    }
    // The record is not written yet, so this close is of the tuple's earlier connection, whose entry the kernel still has.
    if (known.entry === 'missing' && !known.isLogged && isClosingTcp(entry)) return 0;
    const hasRevised = entry.attributes & (FlowAttribute.mark | promptAttributes);
    const revision =
      hasRevised && isRevised(records.read(known), entry) ? generations.next(known.revision) : 0;
    const merged = records.merge(known, { flow: entry, generation: known.generation, revision });
    known.packets = 'here';
    if (known.entry === 'partial') return known.isLogged ? 0 : withheld;
    // The record is further on than the entry, because the other end's FIN has passed another firewall. So the entry is updated.
    if (merged === 'advanced' && isClosingTcp(entry) && known.phase > phaseOf(entry))
      records.unwritten.add(known);
    // The standbys need the end of the handshake at once, or the next MASTER would let the idle connection expire. In the mode `sync` that
    // is not urgent, because a new MASTER gives the half-open entries of such flows a long timeout.
    if (merged === 'advanced')
      this.#publish(known, isOpenTcp(entry) && !context.admission.isSync(entry));
    if (known.stage !== 'young' || merged === 'rival' || entry.attributes & promptAttributes)
      return 0;
    context.feed.counts.mergedEvents += 1;
    return absorbed;
  }

  #onDestroy(known: Pending | undefined, entry: FlowFields, portId: number): number {
    const { newEntries, records, options, nowMs } = this.#context;
    const { hash } = this.#key;
    // The DESTROY of a closed or answered flow may come after the first events of the tuple's next flow.
    const isClosed = isClosedTcp(entry);
    const mayHaveNext = newEntries.has(hash)
      ? isClosed || isReplied(entry)
      : isClosed && options.capture.admit === 'all';
    if (mayHaveNext) newEntries.set(hash, Note.partial, nowMs);
    else if (!isClosed) newEntries.set(hash, Note.destroyed, nowMs);
    if (known === undefined || known.entry === 'missing' || known.entry === 'deleted') return 0;
    // The DESTROY may be of the tuple's earlier entry, and must not end an open record then. The earlier entry may also be an expired one,
    // which the kernel removes only when raftwall creates the new entry.
    const isOpen = known.isLocal
      ? known.phase === TcpState.synReceived
      : known.phase <= TcpState.established;
    const isFresh = !known.isLocal && nowMs - known.changedAtMs < freshMs;
    const hasExpired = !isSuspectDestroy(entry, portId) && portId === 0;
    const isLate = isOpen && (isClosed || (isFresh && hasExpired));
    if (isLate || !sameReply(records.read(known), entry)) return withheld;
    const { mode } = this.#context.role(known.group);
    const hasEnded = mode === 'standby' ? isClosed : !isSuspectDestroy(entry, portId);
    if (known.entry === 'partial') this.#onGone(known);
    else known.entry = hasEnded ? 'deleted' : 'missing';
    return 0;
  }

  /**
   * The entry of a `partial` record has gone before its look-up. If the connection was closing, the close is still sent, because it needs
   * no further attributes.
   */
  #onGone(record: Pending): void {
    const isOpen = record.phase <= TcpState.established;
    // The active node keeps even an open record, so that it can refuse the tuple's earlier connection if a standby reports that.
    if (isOpen && record.openedIn === 0) this.#reports.drop(record);
    else record.entry = 'deleted';
    if (!isOpen) this.#publish(record, false);
  }

  #open(known: Pending | undefined, entry: FlowFields, group: number, ageMs = 0): Pending {
    const context = this.#context;
    // The earlier connection's record is sent before it is replaced, because its close frees its NAT port on the other firewalls.
    if (known !== undefined) this.#reports.sendLast(known);
    context.newEntries.delete(this.#key.hash);
    const record = this.#add(entry, group, context.generations.next(known?.generation, ageMs), 0);
    invariant(
      record.generation > (known?.generation ?? 0),
      'the next connection of a tuple has a higher generation',
    );
    if (context.isActive(group)) record.openedIn = context.role(group).epoch;
    return record;
  }

  #add(flow: FlowFields, group: number, generation: number, revision: number): Pending {
    const record = this.#context.records.add(this.#key, group, { flow, generation, revision });
    record.entry = 'present';
    record.packets = 'here';
    return record;
  }

  #lookUp(record: Pending): number {
    record.entry = 'partial';
    record.noteChange(this.#context.nowMs, repeatMs);
    this.#partial.push(record);
    return withheld;
  }

  /**
   * Notes a change of the record, and queues the record for the other firewalls if needed.
   *
   * @param isUrgent whether the other firewalls need the change before the log brings it
   */
  #publish(record: Pending, isUrgent: boolean): void {
    const context = this.#context;
    const { mode, epoch } = context.role(record.group);
    const isReported = record.isLogged || record.openedIn === epoch;
    record.noteChange(context.nowMs, repeatMs);
    if (mode !== 'active') context.feed.hasUnreported = true;
    else if (isReported && !context.records.unwritten.has(record)) record.reportedIn = epoch;
    if (isUrgent || !context.logs(record.group)) context.records.unsent.add(record);
    else if (context.settings.commitsRarely) context.records.gathered.add(record);
  }
}
