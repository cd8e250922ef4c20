import type { FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import { sameReply } from '../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../flows/flow-progress.ts';
import { checksWindows, isClosedTcp, isOpenTcp, isReplied } from '../flows/tcp-tracking.ts';
import type { PathContext } from './context.ts';
import { supersedes } from './merge.ts';
import type { Pending } from './pending-records.ts';
import type { Found } from './plan.ts';

/** Whether the entry may be of the tuple's next connection, which has no record yet. This record must not change it. */
export function mayBeSuccessor(context: PathContext, record: Pending, entry: FlowFields): boolean {
  const { newEntries, events, nowMs } = context;
  if (record.phase > TcpState.established) {
    // Its mode or the filter keeps it from the other firewalls, or its events were lost.
    const isKept = newEntries.has(record.hash) && isReplied(entry);
    const isUnseen = events !== 'complete' && context.role(record.group).forwards;
    return (isKept || isUnseen) && !isClosingTcp(entry);
  }
  if (record.source !== 'peer' || stageOf(entry) !== TcpState.synSent) return false;
  return newEntries.has(record.hash) && newEntries.isRecent(record.hash, nowMs);
}

/** Whether packets made the entry while the daemon was down, in the place of the record's. This firewall had opened that connection too. */
export function isUnseenSuccessor(
  { generations }: PathContext,
  { generation, entry: state, isLogged }: Pending,
  flow: FlowFields,
  entry: FlowFields,
): boolean {
  if (isLogged || state !== 'missing' || sameReply(flow, entry)) return false;
  const isEarlierRun = generations.isOwn(generation) && generations.isBeforeStart(generation);
  return isEarlierRun && isOpenTcp(entry) && checksWindows(entry);
}

/** What the pending records show of an entry that has another flow's reply tuple. */
export function standingOf(
  { records, newEntries }: PathContext,
  key: FlowKeyProbe,
  entry: FlowFields,
): Found['otherIs'] {
  const record = records.find(key);
  // The record is of the tuple's earlier connection.
  if (record !== undefined && !isReplied(entry) && newEntries.has(key.hash)) return 'new';
  if (isClosedTcp(entry)) return 'over';
  if (record === undefined) return 'logged';
  const isClosed = record.phase === TcpState.lastAck;
  if (!sameReply(records.read(record), entry)) {
    // Or it is a late report of one, which will not replace the entry.
    const isLate =
      record.source === 'peer' &&
      record.entry === 'missing' &&
      !record.followsClose &&
      (isClosed || !supersedes(records.read(record), entry));
    return isLate ? 'logged' : 'over';
  }
  if (isClosed) return 'over';
  return record.source === 'active' && !record.isLocal ? 'logged' : 'new';
}
