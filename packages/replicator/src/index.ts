export { protocolNames, stateNames } from '@raftwall/netlink/constants';
export { Admin, type AdminOptions } from './admin/admin.ts';
export type { FlowProbe } from './admin/drill.ts';
export { explainLimits } from './admin/explainer.ts';
export { HealthWatch } from './admin/health-watch.ts';
export { PeerDocuments } from './admin/peer-documents.ts';
export { SharedLog } from './admin/shared-log.ts';
export type { Comparison, HealthSources } from './admin/status-board.ts';
export { TokenLog } from './admin/token-log.ts';
export type { GroupPorts, ReplicatorDependencies } from './dependencies.ts';
export * from './errors.ts';
export type { FilterOptions } from './flows/domain.ts';
export { GroupSelectors } from './flows/group-selectors.ts';
export { forwardingStandbys, healthOf } from './health/assessment.ts';
export { type HealthCode, problem, problemKinds } from './health/problems.ts';
export { plainText } from './health/report.ts';
export { listText } from './health/summary.ts';
export {
  Checkpointer,
  type CheckpointerOptions,
  type CheckpointStore,
  checkpointerDefaults,
} from './log/checkpointer.ts';
export { ClusterState } from './log/cluster-state.ts';
export { RaftConsensus } from './log/raft-consensus.ts';
export type { SettingsRevision } from './log/settings-history.ts';
export { ReplicatedStateMachine } from './log/state-machine.ts';
export { allBuckets, bucketCount } from './log/steering-map.ts';
export { isTokenRecord, type TokenRecord, TokenTable, tokenRecordsMax } from './log/token-table.ts';
export { ReplicatorCounters } from './metrics.ts';
export * from './options.ts';
export * from './ports.ts';
export { Replicator, Witness, type WitnessOptions } from './replicator.ts';
export { heirs } from './role/heirs.ts';
export { policyOf } from './role/modes/policies.ts';
export { TrackAge } from './role/rank.ts';
export { bucketOf, bucketSeed } from './steering/buckets.ts';
export { FrameKind, frameFields, steeringEtherType } from './steering/frames.ts';
export * from './steering/port.ts';
export type * from './views/admin-port.ts';
export type * from './views/coverage.ts';
export type { NodeEvent } from './views/event-log.ts';
export { compileQuery, viewFlow } from './views/flow-view.ts';
export type * from './views/health.ts';
export {
  type LossReason,
  type UnreplicatedReason,
  unreplicatedReasons,
} from './views/reasons.ts';
export type * from './views/status.ts';
