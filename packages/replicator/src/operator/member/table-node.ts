import type { FlowTable } from '@raftwall/flow-table';
import type { ReplicationOptions } from '../../base/options.ts';
import type { Clock } from '../../base/ports.ts';
import type { ClusterState } from '../../cluster/log/cluster-state.ts';
import type { GroupSelectors } from '../../replication/flows/group-selectors.ts';

/** A member as whoever looks at flows sees it: it has the table, and knows which group each flow belongs to. */
export interface TableNode {
  readonly options: {
    readonly cluster: string;
    readonly node: string;
    readonly version: string;
    readonly replication?: ReplicationOptions;
    /** At least one. */
    readonly groups: readonly {
      readonly name: string;
      readonly virtualAddresses: readonly string[];
    }[];
  };
  readonly dependencies: {
    readonly state: ClusterState;
    readonly table: FlowTable;
    readonly clock: Clock;
  };
  readonly selectors: GroupSelectors;
}
