import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, ConntrackTcpFlag, TcpState } from '@raftwall/netlink/constants';

const { beLiberal, dataUnacknowledged, maxAckSet } = ConntrackTcpFlag;
const { seenReply } = ConntrackStatus;
const closedStates: ReadonlySet<number> = new Set([TcpState.timeWait, TcpState.close]);

function hasTcpState({ attributes }: FlowFields): boolean {
  return (attributes & FlowAttribute.tcp) !== 0;
}

export function isReplied({ status }: FlowFields): boolean {
  return (status & seenReply) !== 0;
}

export function isClosedTcp(flow: FlowFields): boolean {
  return hasTcpState(flow) && closedStates.has(flow.tcpState);
}

export function isOpenTcp(flow: FlowFields): boolean {
  return hasTcpState(flow) && flow.tcpState === TcpState.established;
}

export function isHalfOpenTcp(flow: FlowFields): boolean {
  return hasTcpState(flow) && flow.tcpState === TcpState.synReceived;
}

/** Whether the kernel drops packets of this entry that are outside the windows it has seen. */
export function checksWindows(entry: FlowFields): boolean {
  return hasTcpState(entry) && (entry.tcpFlagsOriginal & entry.tcpFlagsReply & beLiberal) === 0;
}

/** Whether the kernel gives this entry `nf_conntrack_tcp_timeout_unacknowledged` instead of the established timeout. */
export function hasUnacknowledgedData(entry: FlowFields): boolean {
  const flags = entry.tcpFlagsOriginal | entry.tcpFlagsReply;
  return hasTcpState(entry) && (flags & dataUnacknowledged) !== 0;
}

/** Whether this kernel has tracked packets of an open connection. Only packets set these flags; an injected entry has neither. */
export function hasTrackedPackets(entry: FlowFields): boolean {
  const flags = entry.tcpFlagsOriginal | entry.tcpFlagsReply;
  return (
    hasTcpState(entry) && (flags & (maxAckSet | dataUnacknowledged)) !== 0 && !isClosedTcp(entry)
  );
}

/**
 * If an RST has closed the connection, sets the flag of a FIN in `copy`, the entry that raftwall is about to write. The kernel lets a new
 * SYN replace a closed entry only if it has recorded a FIN or an RST, and netlink can set only the record of a FIN.
 */
export function markReset(copy: FlowFields): void {
  if (copy.tcpState === TcpState.close) copy.tcpFlagsOriginal |= ConntrackTcpFlag.closeInit;
}
