import type { FlowFields } from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import { replyProbeOf } from '../flows/flow-place.ts';
import { isClosedTcp, isHalfOpenTcp, isOpenTcp } from '../flows/tcp-tracking.ts';
import { PathEvent } from './channel.ts';
import type { PathContext } from './context.ts';
import { graceSeconds } from './hold.ts';
import { Note } from './new-entries.ts';
import { Verdict } from './peer-message.ts';
import type { Pending } from './pending-records.ts';
import { repeatMs } from './reports.ts';

/** Notes the result of a write, and passes it on to the node. */
export function finish(
  context: PathContext,
  record: Pending,
  verdict: number,
  hasRaced = false,
): void {
  const { records, feed, newEntries } = context;
  record.verdict = verdict;
  if (record.isRemoved || record.entry === 'deleted') return;
  // The reply to the deleted flow may take another path than the claimed one.
  if (verdict === Verdict.clashed)
    context.clashed.add(replyProbeOf(records.read(record)).text(), context.nowMs);
  const { mode, epoch } = context.role(record.group);
  if (verdict !== Verdict.taken && verdict !== Verdict.clashed) {
    // A close stays, to keep the connection's late commits from the tuple's next handshake.
    if (mode !== 'active' && record.phase > TcpState.established) record.entry = 'missing';
    else {
      if (record.entry === 'present') feed.add(PathEvent.dropped, records.read(record));
      records.remove(record);
    }
    return;
  }
  // The kernels need the flow for its handshake, but the log does not take it, or not yet.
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
  if (mode === 'active' && !record.isCovered && record.reportedIn !== epoch) {
    const flow = records.read(record);
    flow.timeoutSeconds = timeoutOf(context, record, flow);
    const opens = !record.isLogged && record.openedIn !== epoch;
    feed.add(PathEvent.written, flow, opens ? record.generation : 0);
    record.openedIn = record.reportedIn = epoch;
  } else if (feed.isWatched) {
    feed.add(PathEvent.ahead, records.read(record));
    feed.expedite();
  }
}

export function timeoutOf(context: PathContext, record: Pending, flow: FlowFields): number {
  const { hold, admission, generations } = context;
  const { mode, forwards } = context.role(record.group);
  const isUsed = mode === 'active' || mode === 'addOnly';
  // A closed entry that packets may meet expires by itself.
  if (isClosedTcp(flow) && (isUsed || forwards)) return flow.timeoutSeconds + 1;
  if (!isUsed) return hold.timeoutSeconds(flow);
  // The firewall that saw the end of an older handshake may have died.
  const isOrphan =
    isHalfOpenTcp(flow) &&
    (admission.isSync(flow) || generations.ageMs(record.generation) > repeatMs);
  if (isOpenTcp(flow) || isOrphan || record.source === 'active') return hold.rearmedSeconds(flow);
  return flow.timeoutSeconds + (record.isLocal ? 0 : graceSeconds);
}
