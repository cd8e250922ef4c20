export type { PeerCalls } from './calls/peer-calls.ts';
export { formats, type Topic, topic } from './calls/topic.ts';
export { bucketOf, bucketSeed } from './cluster/steering/buckets.ts';
export { FrameKind, frameFields, steeringEtherType } from './cluster/steering/frames.ts';
export * from './cluster/steering/port.ts';
export * from './errors.ts';
export { parseAddress } from './flows/address.ts';
export type { FilterOptions } from './flows/domain.ts';
export { prepareRules } from './flows/replication-rules.ts';
export {
  Checkpointer,
  type CheckpointerOptions,
  checkpointerDefaults,
} from './log/checkpointer.ts';
export { ClusterState } from './log/cluster-state.ts';
export type { Action, NodeEvent } from './log/event-log.ts';
export { RaftConsensus } from './log/raft-consensus.ts';
export type { SettingsRevision } from './log/settings-history.ts';
export { ReplicatedStateMachine } from './log/state-machine.ts';
export { allBuckets, bucketCount } from './log/steering-map.ts';
export { isTokenRecord, type TokenRecord, TokenTable, tokenRecordsMax } from './log/token-table.ts';
export { ReplicatorCounters } from './metrics.ts';
export type { GroupPorts } from './node/dependencies.ts';
export { Replicator, Witness, type WitnessOptions } from './node/replicator.ts';
export { Admin, type AdminOptions } from './operator/admin/admin.ts';
export { explainLimits } from './operator/admin/explainer.ts';
export { HealthWatch } from './operator/admin/health-watch.ts';
export { SharedLog } from './operator/admin/shared-log.ts';
export type { Comparison } from './operator/admin/status-board.ts';
export { TokenLog } from './operator/admin/token-log.ts';
export type { FlowProbe } from './operator/drill/drill.ts';
export type { Mover } from './operator/drill/judgement.ts';
export type { SessionCounter } from './operator/drill/port.ts';
export { noCounts, type SessionCounts } from './operator/drill/session-history.ts';
export { TrafficJudge } from './operator/drill/traffic-judge.ts';
export { forwardingStandbys } from './operator/health/facts/traffic.ts';
export { alarmKey } from './operator/health/judge/alarms.ts';
export { healthOf } from './operator/health/judge/judge.ts';
export { handshakeLevels, refusalOfReport } from './operator/health/older-release.ts';
export { type HealthCode, problem, problemKinds } from './operator/health/registry/problems.ts';
export { plainText } from './operator/health/report.ts';
export type * from './operator/views/admin-port.ts';
export type * from './operator/views/coverage.ts';
export { compileQuery } from './operator/views/flow-view.ts';
export type * from './operator/views/health.ts';
export { unreplicatedReasons } from './operator/views/reasons.ts';
export type * from './operator/views/status.ts';
export * from './options.ts';
export * from './ports.ts';
export type {
  Link,
  Neighbor,
  Network,
  NetworkTables,
  Route,
  RouteQuery,
  RouteResult,
  TakeoverAdditions,
} from './reach/network.ts';
export { policyOf } from './role/modes/policies.ts';
export { TrackAge } from './role/rank.ts';
export { listText } from './wording.ts';
