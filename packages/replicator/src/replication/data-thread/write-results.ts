import { TcpState } from '@raftwall/netlink/constants';
import { replyProbeOf } from '../flows/flow-place.ts';
import type { DataContext } from './context.ts';
import { type DataCounts, DataEvent } from './messages/channel.ts';
import { WriteResult } from './messages/peer-message.ts';
import { Note } from './new-entries.ts';
import type { Decision } from './planner/decision.ts';
import { Reason, type Role } from './planner/plan-facts.ts';
import { secondsOf } from './planner/plan-record.ts';
import type { Pending } from './records/pending.ts';
import type { Write } from './write.ts';

/** Notes the result of a record's write, and passes it on to the main thread. */
export function finishRecord(context: DataContext, write: Write, role: Role): void {
  const { hasRaced } = write;
  const record = write.record!;
  const result =
    write.result < 0 || write.result === WriteResult.full ? WriteResult.later : write.result;
  const { records, feed, newEntries } = context;
  record.result = result;
  if (record.isRemoved || record.entry === 'deleted') return;
  // The write has deleted an unreplied flow that had the same NAT port. The server's reply to that flow may take another path than the held
  // reply, and arrive here. So this firewall drops such replies too.
  if (result === WriteResult.clashed)
    context.clashed.add(replyProbeOf(records.read(record)).text(), null);
  const { mode, epoch } = role;
  if (result !== WriteResult.taken && result !== WriteResult.clashed) {
    // The record of a close stays although it was not written. It keeps its connection's late commits from overwriting the tuple's next
    // handshake.
    if (mode !== 'active' && record.phase > TcpState.established) record.entry = 'missing';
    else {
      if (record.entry === 'present') feed.add(DataEvent.dropped, records.read(record));
      records.remove(record);
    }
    return;
  }
  // A claim has put the flow into the kernel for its held reply, but the flow is not admitted to the log, or not yet. So it goes back to
  // being a new entry without a record.
  if (
    record.source === 'claim' &&
    !record.isLogged &&
    !context.admission.isAdmitted(records.read(record))
  ) {
    newEntries.set(record.hash, Note.partial, context.nowMs);
    records.remove(record);
    return;
  }
  if (record.entry === 'missing') {
    record.entry = 'present';
    if (!hasRaced) newEntries.delete(record.hash);
    if (!record.isLogged && mode !== 'active') feed.counts.earlyCopies += 1;
  }
  const isDue = mode === 'active' && !record.isCovered && record.reportedIn !== epoch;
  if (isDue && !isLeftToNextEpoch(context, record)) {
    const flow = records.read(record, write.flow);
    flow.timeoutSeconds = secondsOf(write, role);
    const opens = !record.isLogged && record.openedIn !== epoch;
    feed.add(DataEvent.written, flow, opens ? record.generation : 0);
    record.openedIn = record.reportedIn = epoch;
  } else if (feed.isWatched) {
    feed.add(DataEvent.ahead, records.read(record));
    feed.expedite();
  }
}

/**
 * Whether this node, which is still active but has lost the VIPs, leaves a new connection to the next MASTER. That firewall has opened the
 * connection, and logs it in its own epoch. A row from this epoch would look to it like a flow that its kernel has yet to get, and would
 * bring the connection back after it has closed.
 */
function isLeftToNextEpoch(context: DataContext, record: Pending): boolean {
  const { hasLostTraffic, epoch } = context.role(record.group);
  const isNew = !record.isLogged && record.openedIn !== epoch;
  return hasLostTraffic === true && isNew && !record.isLocal;
}

/** Notes what a row's write, or an order, has done to the record of its key and to the counters. */
export function finishRow(context: DataContext, write: Write, role: Role): void {
  const { records, generations, feed, nowMs } = context;
  const { reason, record } = write;
  const isRow = reason <= Reason.dumped;
  if (write.result !== WriteResult.taken || reason === Reason.copy) return;
  const { action, setsLiberal } = write.command!;
  if (reason < Reason.delete) count(feed.counts, reason, action);
  if (setsLiberal) feed.counts.windowsExcused += 1;
  const isWritten = action === 'create' || action === 'update' || action === 'delete';

  if (record === undefined || record.isRemoved) return;
  if (action === 'mark' && write.refresh()) {
    const revision = generations.next(record.revision);
    records.merge(record, { flow: write.flow, generation: record.generation, revision });
  } else if (role.mode === 'active') {
    if (isWritten) record.entry = action === 'delete' ? 'deleted' : 'present';
  } else if (isRow && action === 'none') {
    // The covered record has only waited for its row, so it can be removed now. A half-open one stays for the end of its handshake.
    if (record.isCovered && record.phase !== TcpState.synReceived) record.dueMs = nowMs;
  } else if (isRow || isWritten) {
    if (record.entry === 'missing' && !record.isCovered) records.unwritten.add(record);
    else records.remove(record);
  }
}

/** Counts the write of a row. A row also counts as created or updated if its pending record has already done that. */
function count(counts: DataCounts, reason: number, action: Decision['action']): void {
  if (action === 'create' || (action === 'none' && reason === Reason.missing))
    counts.kernelCreates += 1;
  else if (action === 'update' || reason === Reason.changed) counts.kernelUpdates += 1;
  else if (action === 'delete') counts.kernelDeletes += 1;
  else if (action === 'renew') counts.rearmed += 1;
}
