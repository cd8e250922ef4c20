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

/**
 * Notes the result of writing a pending record to the kernel, and informs the main thread. A pending record is a connection of which this
 * node knows more than the log does.
 */
export function finishRecord(context: DataContext, write: Write, role: Role): void {
  const { hasRaced } = write;
  const record = write.record!;
  const result =
    write.result < 0 || write.result === WriteResult.full ? WriteResult.later : write.result;
  const { records, feed, newEntries } = context;
  record.result = result;
  if (record.isRemoved || record.entry === 'deleted') return;
  // Another firewall holds the first reply of the record's flow, and the write has deleted an unreplied flow that had the same NAT port.
  // The server's reply to the deleted flow may arrive here, and would go to the wrong client. So this firewall, too, drops held replies
  // with that tuple.
  if (result === WriteResult.clashed)
    context.clashed.add(replyProbeOf(records.read(record)).text(), null);
  const { mode, epoch } = role;
  if (result !== WriteResult.taken && result !== WriteResult.clashed) {
    // The record of a close stays although it was not written. While the record exists, late commits of the closed connection are not
    // written to the kernel, where they could overwrite the tuple's next handshake.
    if (mode !== 'active' && record.phase > TcpState.established) record.entry = 'missing';
    else {
      if (record.entry === 'present') feed.add(DataEvent.dropped, records.read(record));
      records.remove(record);
    }
    return;
  }
  // The flow was written only so that its held first reply can pass (a claim). It does not meet the conditions for replication, or not yet.
  // So the record is removed, and the entry is tracked like any other new entry.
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
 * Whether this node, which is still active but has lost the VIPs, leaves a new connection to the next MASTER. The next MASTER has opened
 * the connection, and logs it in its own epoch. If this node logged the connection, the next MASTER would treat it as a flow that its
 * kernel has yet to get, and would create it again after it has closed.
 */
function isLeftToNextEpoch(context: DataContext, record: Pending): boolean {
  const { hasLostTraffic, epoch } = context.role(record.group);
  const isNew = !record.isLogged && record.openedIn !== epoch;
  return hasLostTraffic === true && isNew && !record.isLocal;
}

/**
 * Updates the counters and the key's pending record after the write of a row (a committed flow) or of an explicit order, such as a delete.
 */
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
    // A covered record, one whose whole state is in the log, was kept only until its row had been planned. So it can be removed now. A
    // half-open record stays until its handshake ends.
    if (record.isCovered && record.phase !== TcpState.synReceived) record.dueMs = nowMs;
  } else if (isRow || isWritten) {
    if (record.entry === 'missing' && !record.isCovered) records.unwritten.add(record);
    else records.remove(record);
  }
}

/** Counts the write of a row. A row also counts as created or updated if its entry was already written from the pending record. */
function count(counts: DataCounts, reason: number, action: Decision['action']): void {
  if (action === 'create' || (action === 'none' && reason === Reason.missing))
    counts.kernelCreates += 1;
  else if (action === 'update' || reason === Reason.changed) counts.kernelUpdates += 1;
  else if (action === 'delete') counts.kernelDeletes += 1;
  else if (action === 'renew') counts.rearmed += 1;
}
