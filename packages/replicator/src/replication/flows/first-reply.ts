import type { FlowFields, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, ConntrackTcpFlag, TcpState } from '@raftwall/netlink/constants';
import { stageOf } from './flow-progress.ts';
import { copyOfFlow } from './packed-flows.ts';
import { checksWindows, isReplied } from './tcp-tracking.ts';

/**
 * Whether packets through this kernel have made the entry, and no reply has passed. A TCP entry that raftwall has written has `be_liberal`,
 * so an entry that checks TCP windows was made by packets.
 */
export function isBegunHere(entry: FlowFields): boolean {
  return !isReplied(entry) && (stageOf(entry) === TcpState.none || checksWindows(entry));
}

export function afterReply(flow: FlowFields): FlowRecord {
  const replied = copyOfFlow(flow);
  replied.status |= ConntrackStatus.seenReply;
  if (stageOf(flow) === TcpState.synSent) replied.tcpState = TcpState.synReceived;
  return replied;
}

/** Given a closing entry, returns the entry that the SYN of a new connection with the same tuples would have made. */
export function reopened(entry: FlowFields, timeoutSeconds: number): FlowRecord {
  const flow = copyOfFlow(entry);
  flow.status &= ~(ConntrackStatus.seenReply | ConntrackStatus.assured);
  flow.tcpState = TcpState.synSent;
  flow.tcpFlagsOriginal &= ~ConntrackTcpFlag.closeInit;
  flow.tcpFlagsReply &= ~ConntrackTcpFlag.closeInit;
  flow.timeoutSeconds = timeoutSeconds;
  return flow;
}
