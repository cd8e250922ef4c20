import type { FlowFields } from '@raftwall/flow-table';
import type { ReplicatorOptions } from '../base/options.ts';
import type { KernelView } from '../base/ports.ts';
import type { NodeContext } from '../cluster/log/node-context.ts';
import type { Input } from '../cluster/role/state.ts';
import type { DataThreadClient } from './data-thread/client.ts';
import type { RevokedKeys } from './ended/revoked-keys.ts';
import type { Tenure } from './ended/tenure.ts';
import type { Admission } from './flows/admission.ts';
import type { Domain } from './flows/domain.ts';
import type { GroupSelectors } from './flows/group-selectors.ts';
import type { Room } from './kernel/capacity.ts';

/** With steering, all packets of a flow pass one firewall: its owner. */
interface FlowOwners {
  /** Whether this firewall owns any bucket. */
  readonly isOwner: boolean;
  /** @returns null if the flow is not steered */
  ownerOf(flow: FlowFields): { readonly owner: string } | null;
  isOwnedElsewhere(flow: FlowFields): boolean;
}

/** All that the parts of one traffic group share on the main thread. Each part picks the fields that it uses. */
export interface GroupContext extends NodeContext {
  readonly options: ReplicatorOptions;
  readonly group: string;
  readonly kernel: KernelView;
  readonly dataThread: DataThreadClient;
  readonly selectors: GroupSelectors;
  readonly domain: Domain;
  readonly admission: Admission;
  readonly room: Room;
  readonly tenure: Tenure;
  readonly revoked: RevokedKeys;
  /** Whether the row is of this group. */
  readonly isOwnRow: (slot: number) => boolean;
  /** From the first sign of MASTER on. */
  readonly isMaster: () => boolean;
  readonly errnoName: (errno: number) => string;
  readonly steering: () => FlowOwners | null;
  readonly isReady: () => boolean;
  /** Whether the active node's kernel may have flows that capture has missed. */
  readonly hasGap: () => boolean;
  /** As in `GroupSettings`. */
  readonly hasLostTraffic: () => boolean;
  /** Whether packets pass this standby. */
  readonly isForwarding: () => boolean;
  /** Whether the traffic has surely left this standby, so that entries without a row may go. */
  readonly mayClean: () => boolean;
  /** Whether a standby gets new flows from the log alone. */
  readonly needsLog: () => boolean;
  /** As in `DataSettings`. */
  readonly commitsRarely: () => boolean;
  /** Informs the role, and the data thread of its settings. */
  readonly dispatch: (input: Input) => void;
  readonly publish: () => void;
  readonly requestResync: (reason: string) => void;
}
