import type { ViewOf } from '../base/view-of.ts';
import type { StatusSchema } from './status-schema.ts';

/** What one node knows of itself and its cluster: the one read model behind API, CLI, metrics and dashboard. */
export type NodeStatus = ViewOf<typeof StatusSchema>;

/** The part of the status from which its health is judged. */
export type BareStatus = Omit<NodeStatus, 'health' | 'routed'>;

export type MemberStatus = NodeStatus['members'][number];
export type MemberTraffic = NonNullable<MemberStatus['traffic']>;
export type GroupStatus = NodeStatus['groups'][number];
/** What one node is in one traffic group. */
export type LocalGroupStatus = NonNullable<GroupStatus['local']>;
export type VrrpStatus = NonNullable<NodeStatus['vrrp']>;
export type SyncStatus = NonNullable<NodeStatus['sync']>;
export type SteeringStatus = NonNullable<NodeStatus['steering']>;
export type LastMove = NonNullable<NodeStatus['lastMove']>;
export type SetStatus = NonNullable<NodeStatus['sets']>[number];
export type KernelStatus = NodeStatus['kernel'];
