/**
 * Handles on the main thread what the data thread reports about the flows of one traffic group: the kernel's events (`handle`), and the
 * data thread's own (`handleRecord`). A *row* is a committed flow in the replicated table, with local flags (`flows/row-flags.ts`). What an
 * event means depends on the role of this node:
 *
 *   role                      an event                                           a DESTROY
 *   active (capture runs)     goes to capture, and from there into the log       the same
 *   MASTER, not active yet    only shows that packets pass                       ends the flow: the row gets `destroyedHere`
 *   standby                   only shows that packets pass                       is damage: the row is written to the kernel again
 *
 * Two kinds of DESTROY end no flow in any role. The kernel destroys masqueraded entries when their VIP leaves, and an entry that raftwall
 * has created on a new MASTER can expire while the flow's packets still pass the former MASTER. The row is then marked `needsRestore`.
 *
 * Invariants:
 * - Capture never runs on a standby, whose kernel is written from the table. Otherwise those writes would be logged again.
 * - A running resync learns of every event of the kernel, so that it does not trust an older dump of that flow.
 *
 * Example: an operator runs `conntrack -D` on a standby through which no packets pass. The DESTROY has the program's port id. The node
 * counts a foreign delete and queues the row, and the data thread creates the entry again. On the MASTER, the same command causes a delete
 * in the log, and the flow's key is *revoked*: it is remembered, so that no other firewall brings the flow back.
 */

import { type ExpectationFields, type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import { invariant } from '../../base/invariant.ts';
import { KernelEventKind } from '../../base/ports.ts';
import type { Capture } from '../capture/capture.ts';
import { DataEvent, withheld } from '../data-thread/messages/channel.ts';
import { WriteResult } from '../data-thread/messages/peer-message.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import type { ForeignDeletes } from '../ended/foreign-deletes.ts';
import { replyProbeOf, sameReply } from '../flows/flow-place.ts';
import {
  noteAbsent,
  noteDestroyedEarly,
  noteEnded,
  noteSuspectDestroy,
  RowFlag,
} from '../flows/row-flags.ts';
import { isClosedTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import { isRenewedElsewhere, isSuspectDestroy, outlives } from '../kernel/entry-timeouts.ts';
import type { Forwarders } from '../relay/forwarders.ts';
import type { OwnerChanges } from '../relay/owner-changes.ts';
import type { Resync } from '../resync/resync.ts';
import type { UnprotectedFlows } from '../sync-mode/unprotected-flows.ts';

interface Context
  extends Pick<
    GroupContext,
    'domain' | 'hasGap' | 'isForwarding' | 'isMaster' | 'options' | 'revoked' | 'table'
  > {
  readonly applier: Applier;
  readonly capture: Capture;
  readonly foreignDeletes: ForeignDeletes;
  readonly sync: UnprotectedFlows;
  readonly resync: Resync;
  readonly forwarders: Forwarders;
  readonly ownerChanges: OwnerChanges;
  /** A packet has passed this kernel, which is not the active node's. */
  readonly notePacket: () => void;
}

export class KernelEvents {
  readonly #context: Context;
  readonly #row = new FlowRecord();

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * @param generation If the event starts a connection in the log, the number that distinguishes that connection from others with the same
   * tuple. `withheld` if the log must ignore the event. Otherwise 0.
   */
  handle(kind: number, entry: FlowFields, portId: number, generation: number): void {
    // If two packets of a new flow race, the kernel gives the loser a second entry with the flow's tuple, for one second. That entry is
    // ignored.
    if (entry.status & ConntrackStatus.natClash) return;
    const { applier, capture, resync, domain, notePacket } = this.#context;
    resync.noteEvent(entry);
    if (kind === KernelEventKind.new) resync.noteNew(entry);
    this.#noteRevoked(kind, entry, portId);
    if (kind === KernelEventKind.destroy && this.#isRestored(entry, portId)) return;
    if (generation > 0 && kind === KernelEventKind.update) capture.noteUnheld(entry);
    invariant(
      !capture.running || applier.mode !== 'standby',
      'a kernel that feeds the log does not follow it',
    );
    if (capture.running) {
      if (generation > 0) capture.open(entry, generation);
      else if (generation !== withheld) capture.handle(kind, entry, portId);
    } else if (kind === KernelEventKind.destroy) this.#onDestroyHere(entry, portId, generation);
    else if (portId === 0 && domain.contains(entry)) notePacket();
  }

  #noteRevoked(kind: number, entry: FlowFields, portId: number): void {
    const { revoked, domain, options, isMaster } = this.#context;
    if (kind === KernelEventKind.new) revoked.forget(entry);
    if (kind !== KernelEventKind.destroy || portId === 0) return;
    const isFinal = isMaster() && options.capture.foreignDeletes !== 'restore';
    if (isFinal && domain.contains(entry)) revoked.add(entry);
  }

  #isRestored(entry: FlowFields, portId: number): boolean {
    const { table, applier, capture } = this.#context;
    const livesOn =
      capture.destroys.isOfReturnedVip(entry, portId) || this.#hasExpiredEarly(entry, portId);
    const slot = livesOn ? table.find(entry) : -1;
    if (slot < 0) return false;
    // The applier queues the row to be written again, but a change of its mode empties that queue. So the row also gets `needsRestore`.
    noteDestroyedEarly(table, slot);
    applier.restore(slot);
    return true;
  }

  /**
   * Whether the entry has expired here although the flow goes on. Until its first resync, a new MASTER's timeouts do not reflect the
   * packets that have passed other firewalls.
   */
  #hasExpiredEarly(entry: FlowFields, portId: number): boolean {
    const { table, applier, hasGap } = this.#context;
    if (applier.mode !== 'addOnly' && !hasGap()) return false;
    const slot = portId !== 0 || isSuspectDestroy(entry, portId) ? -1 : table.find(entry);
    if (slot >= 0) table.read(slot, this.#row);
    return slot >= 0 && isRenewedElsewhere(this.#row);
  }

  /** Handles a `DataEvent` that comes from the data thread itself, and not from the kernel. */
  handleRecord(kind: number, flow: FlowFields, value: number): void {
    const { capture, resync, sync, applier, domain } = this.#context;
    if (kind !== DataEvent.ended) resync.noteEvent(flow);
    else if (domain.contains(flow)) applier.end(flow, Reason.closed, value);
    if (kind === DataEvent.written) {
      this.#context.revoked.forget(flow);
      capture.window.shorten();
    }
    if (kind === DataEvent.held) sync.onHeld(flow);
    else if (kind === DataEvent.found && value > 0) capture.noteUnheld(flow);
    if (!capture.running) {
      if (kind === DataEvent.displaced) this.#onDisplaced(flow);
      else if (kind === DataEvent.dropped) this.#onDropped(flow, value);
    } else if (kind === DataEvent.displaced) capture.deleted(flow);
    else if (kind > DataEvent.written) return;
    else if (value > 0) capture.open(flow, value);
    else capture.adopt(flow);
  }

  /**
   * The data thread has deleted this entry, because another flow needs one of its tuples. If the row with the same key has other NAT, that
   * row is of the tuple's next connection, and the deleted entry may have kept it out of the kernel. The row is queued here, because a
   * running resync skips a flow that has had an event.
   */
  #onDisplaced(entry: FlowFields): void {
    const { table, applier } = this.#context;
    const slot = table.find(entry);
    if (slot < 0) return;
    noteAbsent(table, slot);
    table.read(slot, this.#row);
    if (!sameReply(this.#row, entry)) applier.enqueue(slot);
  }

  /**
   * The data thread has dropped its pending record of the flow, that is, a change that it knew ahead of the log and that will not be
   * committed. While the record existed, the rows with the flow's tuples were not written to the kernel, so they are queued again.
   *
   * @param result the value of `DataEvent.dropped`: not 0 if the flow's entry has lost a conflict with another flow
   */
  #onDropped(flow: FlowFields, result: number): void {
    const { table, applier, forwarders } = this.#context;
    if (!isClosedTcp(flow)) this.#context.resync.pace.requireFull();
    // This kernel has seen the connection close. Its row is not queued, because writing the row would bring the connection back.
    if (applier.mode !== 'standby' && isClosedTcp(flow)) return;
    if (result !== 0 && applier.mode === 'standby') applier.end(flow, Reason.revoked);
    if (result > 0 && result !== WriteResult.revoked) forwarders.announce(result);
    for (const slot of [table.find(flow), table.findOpposite(replyProbeOf(flow))]) {
      if (slot < 0) continue;
      noteAbsent(table, slot);
      applier.enqueue(slot);
    }
  }

  /** Handles an event of a conntrack expectation. These come in order with the events of flows. */
  handleExpectation(kind: number, expectation: ExpectationFields): void {
    const { capture, applier, ownerChanges } = this.#context;
    if (capture.running) capture.handleExpectation(kind, expectation);
    else if (applier.mode === 'standby') ownerChanges.reportExpectation(kind, expectation);
    else if (kind === KernelEventKind.destroy) applier.expectations.noteEnded(expectation);
  }

  /** An entry has left this kernel while capture is not running. */
  #onDestroyHere(entry: FlowFields, portId: number, value: number): void {
    const { table, applier, foreignDeletes, ownerChanges } = this.#context;
    const slot = table.find(entry);
    // Without a quorum, a MASTER's new flows have no rows. Another program's delete of such a flow is still reported.
    if (slot < 0 && portId !== 0 && applier.mode === 'addOnly')
      foreignDeletes.note(portId, 'replicated', entry);
    if (slot < 0) return;
    const isEnd = applier.mode === 'addOnly' && value !== withheld;
    if (isEnd && isSuspectDestroy(entry, portId)) noteSuspectDestroy(table, slot);
    else if (isEnd && this.#isOfRow(entry, slot)) noteEnded(table, slot);
    noteAbsent(table, slot);
    const isReplicated = isEnd || (portId !== 0 && ownerChanges.reportDelete(entry));
    if (portId !== 0) foreignDeletes.note(portId, isReplicated ? 'replicated' : 'restored', entry);
    table.read(slot, this.#row);
    const hasExpired = isClosedTcp(this.#row) && !outlives(this.#row);
    // A closed connection is not created again if its entry has expired, or if packets pass this kernel, so that the next connection's SYN
    // may have replaced the entry.
    const isOver =
      portId === 0 && isClosedTcp(entry) && (hasExpired || this.#context.isForwarding());
    if (!isReplicated && !isOver) applier.enqueue(slot);
  }

  /**
   * Whether the destroyed entry was of the row's connection. It may be of an earlier connection with the same tuple, because a MASTER keeps
   * such an entry until the new row is written over it.
   */
  #isOfRow(entry: FlowFields, slot: number): boolean {
    const { table } = this.#context;
    const flags = table.localFlags(slot);
    if (flags & RowFlag.inKernel) return true;
    table.read(slot, this.#row);
    return (flags & RowFlag.queued) === 0 && sameReply(this.#row, entry);
  }
}
