import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';

const { offload } = ConntrackStatus;

/**
 * Whether the flow is in a flowtable of the kernel that reported it. Its packets then bypass connection tracking, so its last known state
 * and timeout mean nothing.
 */
export function isOffloaded({ status }: Pick<FlowFields, 'status'>): boolean {
  return (status & offload) !== 0;
}
