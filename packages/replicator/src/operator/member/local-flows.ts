import type { FlowFields } from '@raftwall/flow-table';
import type { Matches } from '../../health/coverage/explain-answers.ts';
import type { FlowOrder, FlowQuery } from '../../views/admin-port.ts';
import type { KernelSnapshot } from './kernel-snapshot.ts';

/** The result of an order in one traffic group that a firewall is in charge of. */
export interface GroupResult {
  readonly group: string;
  readonly flows: number;
  /** The log has the changes at this index; null if they are not committed. */
  readonly index: number | null;
}

/** The result of one step of an order on one firewall. It travels as JSON. */
export interface StepResult {
  readonly groups: readonly GroupResult[];
  /** The unreplicated flows that it has changed as a standby that forwards. */
  readonly unreplicated: number;
  /** As in `FlowOrderResult`. */
  readonly skipped: number;
  /** Some of the flows that the first step has changed. */
  readonly sample?: readonly string[];
  /** Its kernel may still have unchanged copies. */
  readonly isBehind: boolean;
}

/** An operator's access to this firewall's kernel. */
export interface LocalFlows {
  /** Whether packets pass it, in any role. */
  readonly forwards: boolean;
  /** The groups in which its kernel decides: as the active node, as MASTER, or because it forwards without a quorum. */
  groupsInCharge(): readonly string[];
  /** Whether the flow is replicated, or would be with a quorum. */
  isReplicable(entry: FlowFields): boolean;
  snapshot(isWanted: (entry: FlowFields) => boolean, key?: string): Promise<KernelSnapshot>;
  match(query: FlowQuery & { readonly limit: number }): Promise<Matches>;
  /** The first step of an order, for the groups that it is in charge of. */
  carryOut(order: FlowOrder): Promise<StepResult>;
  /** The second step, for the other groups: it follows the log up to this index, and then changes the entries without a row. */
  follow(order: FlowOrder, index: number): Promise<StepResult>;
}
