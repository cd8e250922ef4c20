import type { FlowFields, FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, ConntrackTcpFlag, TcpState } from '@raftwall/netlink/constants';
import { stageOf } from './flow-progress.ts';
import { copyOfFlow } from './packed-flows.ts';
import { checksWindows, isReplied } from './tcp-tracking.ts';

/** Whether packets through this kernel have made the entry, and no reply has passed. A TCP entry that raftwall wrote has `be_liberal`. */
export function isBegunHere(entry: FlowFields): boolean {
  return !isReplied(entry) && (stageOf(entry) === TcpState.none || checksWindows(entry));
}

export function afterReply(flow: FlowFields): FlowRecord {
  const replied = copyOfFlow(flow);
  replied.status |= ConntrackStatus.seenReply;
  if (stageOf(flow) === TcpState.synSent) replied.tcpState = TcpState.synReceived;
  return replied;
}

/** The next connection with a closing entry's tuples, as its SYN would have made it. */
export function reopened(entry: FlowFields, timeoutSeconds: number): FlowRecord {
  const flow = copyOfFlow(entry);
  flow.status &= ~(ConntrackStatus.seenReply | ConntrackStatus.assured);
  flow.tcpState = TcpState.synSent;
  flow.tcpFlagsOriginal &= ~ConntrackTcpFlag.closeInit;
  flow.tcpFlagsReply &= ~ConntrackTcpFlag.closeInit;
  flow.timeoutSeconds = timeoutSeconds;
  return flow;
}
