import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, TcpState } from '@raftwall/netlink/constants';
import { replyKeyOf, sameKey, sameReply } from './flow-place.ts';
import { isClosingTcp, stageOf } from './flow-progress.ts';
import { isOpenTcp, isReplied } from './tcp-tracking.ts';

/**
 * Whether `entry` is a stray entry: one that a packet of `flow` has made in a kernel that lacked the flow. Such an entry has another NAT
 * port than the flow, or the opposite direction, so it never gets a reply. An entry in SYN_SENT is also stray if the client has
 * retransmitted its SYN, and the connection has then opened through another firewall.
 */
export function isStray(entry: FlowFields, flow: FlowFields): boolean {
  if (stageOf(entry) === TcpState.synSent) return isOpenTcp(flow) && sameKey(entry, flow);
  if (isReplied(entry) || isClosingTcp(flow) || (flow.status & ConntrackStatus.assured) === 0)
    return false;
  return sameKey(entry, flow) ? !sameReply(entry, flow) : sameKey(entry, replyKeyOf(flow));
}
