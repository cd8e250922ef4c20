import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import {
  ConntrackStatus,
  ConntrackTcpFlag,
  TcpState,
  tcpClosingStates,
} from '@raftwall/netlink/constants';

const trafficStatus = ConntrackStatus.seenReply | ConntrackStatus.assured;

/**
 * The flow's TCP state as a number that grows as the connection advances. The kernel numbers its states in that order, except for the state
 * of a simultaneous open, which counts as SYN_SENT here.
 */
export function stageOf({ attributes, tcpState }: FlowFields): number {
  if ((attributes & FlowAttribute.tcp) === 0) return TcpState.none;
  return tcpState === TcpState.synSent2 ? TcpState.synSent : tcpState;
}

/** Whether either end has sent FIN or RST. */
export function isClosingTcp(flow: FlowFields): boolean {
  return tcpClosingStates.has(stageOf(flow));
}

/**
 * Merges into `flow` the status and TCP state that another kernel has `seen` of the same connection. The state never goes back, and the
 * order of the merges does not matter. A kernel that sees only one direction never reaches TIME_WAIT by itself, so a FIN from each end
 * counts as TIME_WAIT.
 *
 * @returns whether `flow` has changed
 */
export function addProgress(flow: FlowFields, seen: FlowFields): boolean {
  const { status, tcpState, tcpFlagsOriginal, tcpFlagsReply } = flow;
  flow.status |= seen.status & trafficStatus;
  if (seen.attributes & FlowAttribute.tcp) {
    const { closeInit } = ConntrackTcpFlag;
    const stage = Math.max(stageOf(flow), stageOf(seen));
    flow.attributes |= FlowAttribute.tcp;
    flow.tcpFlagsOriginal |= seen.tcpFlagsOriginal & closeInit;
    flow.tcpFlagsReply |= seen.tcpFlagsReply & closeInit;
    const bothClosed = flow.tcpFlagsOriginal & flow.tcpFlagsReply & closeInit;
    const isOver = stage === TcpState.lastAck || (bothClosed !== 0 && tcpClosingStates.has(stage));
    flow.tcpState = isOver ? Math.max(stage, TcpState.timeWait) : stage;
  }
  const hasNewFin =
    flow.tcpFlagsOriginal !== tcpFlagsOriginal || flow.tcpFlagsReply !== tcpFlagsReply;
  return hasNewFin || flow.status !== status || flow.tcpState !== tcpState;
}
