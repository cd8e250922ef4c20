import type { FlowFields } from '@raftwall/flow-table';

/** With steering, all packets of a flow pass one firewall: its owner. */
export interface FlowOwners {
  /** Whether this firewall owns any bucket. */
  readonly isOwner: boolean;
  /** @returns null if the flow is not steered */
  ownerOf(flow: FlowFields): { readonly owner: string } | null;
  isOwnedElsewhere(flow: FlowFields): boolean;
}
