import type { FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { Protocol, TcpState } from '@raftwall/netlink/constants';
import { replyProbeOf, sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import { isStray } from '../flows/stray-entry.ts';
import { checksWindows } from '../flows/tcp-tracking.ts';
import { Errno } from '../ports.ts';
import { Verb } from './channel.ts';
import type { PathContext } from './context.ts';
import type { Pending } from './pending-records.ts';
import { RecordReader } from './record-list.ts';

const reader = new RecordReader();

/**
 * Checks whether the node's request for a row is outdated, because the entry is ahead of the log.
 *
 * @param isUnseen whether `findUnseen` has found its entry
 * @returns the errno that answers it instead of the kernel; null if it is about to run
 */
export function overrule(
  context: PathContext,
  key: FlowKeyProbe,
  verb: number,
  row: FlowFields,
  isUnseen: boolean,
): number | null {
  const { records, newEntries, events, nowMs } = context;
  const record = records.find(key);
  // The timeout is from the row of the tuple's earlier connection.
  if (verb === Verb.touch) return record?.isLogged === false ? Errno.none : null;
  if (verb === Verb.mark) {
    if (record === undefined) return null;
    const revision = context.generations.next(record.revision);
    records.merge(record, { flow: row, generation: record.generation, revision });
    return null;
  }
  const { mode, forwards } = record ? context.role(record.group) : context.roleOf(row);
  // Without events, only the window check shows that packets have made an entry.
  if (verb === Verb.excuse)
    return forwards && (events === 'losing' || events === 'lost') ? Errno.eagain : null;
  const isDelete = verb === Verb.delete;
  if (mode === 'active') {
    if (record !== undefined) record.entry = isDelete ? 'deleted' : 'present';
    return null;
  }
  // The entry may have gone without an event. If it has not, the create fails.
  if (verb === Verb.create && events === 'losing' && record?.entry === 'present') return null;
  if (record !== undefined && yields(context, record, isDelete ? null : row)) {
    records.remove(record);
    // An update would keep the stray entry's NAT.
    if (!isDelete && verb !== Verb.create) return Errno.enoent;
  } else if (record !== undefined && decides(context, record, isDelete))
    return !isDelete && isContested(context, record, row) ? Errno.eagain : Errno.none;
  if (isUnseen) return Errno.eagain;
  // The server's packets may have come before the row.
  if (verb === Verb.create && mode === 'addOnly') newEntries.delete(replyProbeOf(row).hash);
  if (!newEntries.has(key.hash)) return null;
  // A MASTER deletes an entry only for a row. Only a TCP handshake shows that the entry is no stray.
  const mayBeStray = mode !== 'standby' && row.protocol !== Protocol.tcp;
  if (mayBeStray || !newEntries.isRecent(key.hash, nowMs)) newEntries.delete(key.hash);
  else if (isEnd(verb, row)) return isDelete ? Errno.eagain : Errno.none;
  // A create only collides with the handshake. At a takeover the row wins, because its packets are about to arrive.
  else if (verb !== Verb.create || mode !== 'standby') newEntries.delete(key.hash);
  return null;
}

/**
 * After lost events, a delete or close may meet the tuple's next connection in a kernel that forwards. A resync decides about such entries.
 *
 * @returns the positions of those requests whose entries packets have made, or have renewed if the protocol has no close
 */
export async function findUnseen(
  context: PathContext,
  requests: Uint8Array,
): Promise<ReadonlySet<number>> {
  const [positions, rows]: [number[], FlowFields[]] = [[], []];
  reader.reset(requests);
  for (let position = 0; reader.next(); position += 1) {
    if (!isEnd(reader.tag, reader.flow) || !context.roleOf(reader.flow).forwards) continue;
    positions.push(position);
    rows.push(copyOfFlow(reader.flow));
  }
  const unseen = new Set<number>();
  await context.ports.kernel.lookup(rows, 'original', (at, entry) => {
    const isUsed =
      entry.protocol === Protocol.tcp
        ? checksWindows(entry) && !isClosingTcp(entry)
        : !context.hold.isUnused(entry);
    if (isUsed) unseen.add(positions[at]!);
  });
  return unseen;
}

function isEnd(verb: number, row: FlowFields): boolean {
  return verb === Verb.delete || (verb < Verb.delete && isClosingTcp(row));
}

/** An expiry is no close, so the node decides whether the flow returns. And a stray entry may have been taken for a one-way flow. */
function yields({ records }: PathContext, record: Pending, row: FlowFields | null): boolean {
  if (record.phase !== TcpState.none) return false;
  return (
    record.entry === 'deleted' ||
    (row !== null && !record.isLogged && isStray(records.read(record), row))
  );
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

/** Whether the record may be of an earlier connection than the row. The active node has yet to decide that. */
function isContested(context: PathContext, record: Pending, row: FlowFields): boolean {
  const { mode, epoch } = context.role(record.group);
  if (mode !== 'standby' || record.isLogged || record.reportedIn === epoch) return false;
  return !isClosingTcp(row) && !sameReply(context.records.read(record), row);
}
