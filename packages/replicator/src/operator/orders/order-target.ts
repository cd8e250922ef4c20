import type { FlowFields } from '@raftwall/flow-table';
import type { Activity } from '../../base/ports.ts';
import type { CensusDependencies } from '../../health/coverage/census.ts';
import type { Capture } from '../../replication/capture/capture.ts';
import type { Domain } from '../../replication/flows/domain.ts';
import type { GroupContext } from '../../replication/group-context.ts';
import type { Applier } from '../../replication/inject/applier.ts';
import type { SavedFlows } from '../../replication/restore/saved-flows.ts';

/** A traffic group, as an operator's listings and orders use it. */
export interface TargetGroup {
  readonly name: string;
  readonly activity: Activity;
  readonly domain: Domain;
  readonly applier: Applier;
  readonly parts: Pick<
    GroupContext,
    | 'admission'
    | 'appliedIndex'
    | 'clock'
    | 'consensus'
    | 'domain'
    | 'isForwarding'
    | 'kernel'
    | 'revoked'
    | 'table'
  > & {
    readonly capture: Capture;
    readonly census: CensusDependencies;
  };
}

/** The firewall on which they run. */
export interface TargetFirewall {
  readonly groups: readonly TargetGroup[];
  readonly context: Pick<GroupContext, 'clock' | 'consensus' | 'errnoName' | 'kernel' | 'table'>;
  readonly restore: { readonly saved: Pick<SavedFlows, 'flush'> } | null;
  groupOfFlow(flow: FlowFields): TargetGroup | undefined;
}
