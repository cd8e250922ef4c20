import type { FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { Verb } from './channel.ts';
import type { PathContext } from './context.ts';
import type { Pending } from './pending-records.ts';

/** Whether the node's request for a row is outdated, because the entry is ahead of the log. If not, the request is about to run. */
export function isOverruled(
  context: PathContext,
  key: FlowKeyProbe,
  verb: number,
  row: FlowFields,
): boolean {
  const { records, newEntries, nowMs } = context;
  const record = records.find(key);
  // The timeout is from the row of the tuple's earlier connection.
  if (verb === Verb.touch) return record?.isLogged === false;
  if (verb === Verb.mark && record !== undefined) {
    records.merge(record, {
      flow: row,
      generation: record.generation,
      revision: context.generations.next(record.revision),
    });
  }
  if (verb > Verb.touch) return false;
  const isDelete = verb === Verb.delete;
  const { mode, forwards } = record ? context.role(record.group) : context.roleOf(row);
  if (mode === 'active') {
    if (record !== undefined) record.entry = isDelete ? 'deleted' : 'present';
    return false;
  }
  // The entry may have gone without an event. If it has not, the create fails.
  if (verb === Verb.create && context.events === 'losing' && record?.entry === 'present')
    return false;
  if (record !== undefined && decides(context, record, isDelete)) return true;
  // The entry may be of the tuple's next connection. The resync decides.
  if (forwards && context.events !== 'complete' && (isDelete || isClosingTcp(row))) return true;
  if (newEntries.has(key.hash)) {
    if ((isDelete || isClosingTcp(row)) && newEntries.isRecent(key.hash, nowMs)) return true;
    newEntries.delete(key.hash);
  }
  return false;
}

/** Whether the record keeps its row from the kernel. */
function decides(context: PathContext, record: Pending, isDelete: boolean): boolean {
  const { records, nowMs } = context;
  // A standby follows the log, whatever its kernel saw while it forwarded.
  const isOpen = record.phase <= TcpState.established;
  if (
    record.entry === 'deleted' &&
    isOpen &&
    record.isCovered &&
    context.role(record.group).mode === 'standby'
  )
    record.entry = 'missing';
  if (record.entry === 'missing' && (record.isCovered || isOpen)) {
    if (record.isCovered) records.remove(record);
    else records.unwritten.add(record);
    return false;
  }
  // Another flow may need the closed entry's NAT port.
  if (isDelete && !record.isCovered && !record.isLocal && record.phase === TcpState.lastAck) {
    if (record.entry === 'present') record.entry = 'missing';
    return false;
  }
  if (!isDelete && record.isCovered && record.phase !== TcpState.synReceived) record.dueMs = nowMs;
  return true;
}
