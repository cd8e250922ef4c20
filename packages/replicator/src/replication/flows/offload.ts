import type { FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';

const { offload } = ConntrackStatus;

/**
 * Whether the flow is in a flowtable of the kernel that reported it. Its packets pass connection tracking by there: neither its
 * state nor a timeout from before says anything.
 */
export function isOffloaded({ status }: Pick<FlowFields, 'status'>): boolean {
  return (status & offload) !== 0;
}
