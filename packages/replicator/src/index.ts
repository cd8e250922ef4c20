export { parseAddress } from './base/address.ts';
export * from './base/errors.ts';
export { onBrokenInvariant } from './base/invariant.ts';
export { ReplicatorCounters } from './base/metrics.ts';
export * from './base/options.ts';
export * from './base/ports.ts';
export { nextBeatMs, Turns } from './base/tasks.ts';
export { listText } from './base/wording.ts';
export type { PeerCalls } from './cluster/calls/peer-calls.ts';
export { formats, type Topic, topic } from './cluster/calls/topic.ts';
export {
  Checkpointer,
  type CheckpointerOptions,
  checkpointerDefaults,
} from './cluster/log/checkpointer.ts';
export { ClusterState } from './cluster/log/cluster-state.ts';
export type { Action, NodeEvent } from './cluster/log/event-log.ts';
export { RaftConsensus } from './cluster/log/raft-consensus.ts';
export type { SettingsRevision } from './cluster/log/settings-history.ts';
export { ReplicatedStateMachine } from './cluster/log/state-machine.ts';
export { allBuckets, bucketCount } from './cluster/log/steering-map.ts';
export {
  isTokenRecord,
  type TokenRecord,
  TokenTable,
  tokenRecordsMax,
} from './cluster/log/token-table.ts';
export { policyOf } from './cluster/role/modes/policies.ts';
export { TrackAge } from './cluster/role/rank.ts';
export type { Comparison } from './health/comparison.ts';
export { forwardingStandbys } from './health/facts/traffic.ts';
export { alarmKey } from './health/judge/alarms.ts';
export { healthOf } from './health/judge/judge.ts';
export { rootProblemsOf } from './health/judge/root-problems.ts';
export { handshakeLevels, refusalOfReport } from './health/older-release.ts';
export type {
  Link,
  Neighbor,
  Network,
  NetworkTables,
  Probe,
  Reply,
  Route,
  RouteQuery,
  RouteResult,
  TakeoverAdditions,
} from './health/path-checks/network.ts';
export { NetworkIndex } from './health/path-checks/network-index.ts';
export type { TakeoverRecord, TakeoverStore } from './health/path-checks/takeovers.ts';
export { type HealthCode, problem, problemKinds } from './health/registry/problems.ts';
export { plainText } from './health/report.ts';
export type { UnplannedFailover } from './health/unplanned-failovers.ts';
export type { FlowProbe } from './moves/drill/drill.ts';
export {
  type Counts,
  type Endpoint,
  type SessionCounter,
  serviceKey,
} from './moves/judge/port.ts';
export type { RulesWatch, StoppedSessions } from './moves/judge/rules-watch.ts';
export { noCounts, type SessionCounts } from './moves/judge/session-history.ts';
export type { Mover } from './moves/judge/traffic-report.ts';
export { MoveBlockers } from './moves/runner/move-blockers.ts';
export { TrafficJudge } from './moves/runner/traffic-judge.ts';
export { Admin, type AdminOptions } from './operator/admin.ts';
export type { DrainStore, StoredMaintenance } from './operator/changes/drain-term.ts';
export { explainLimits } from './operator/flows/explainer.ts';
export { SharedLog } from './operator/shared-log.ts';
export { HealthWatch } from './operator/status/health-watch.ts';
export { TokenLog } from './operator/token-log.ts';
export type { FilterOptions } from './replication/flows/domain.ts';
export { prepareRules } from './replication/flows/replication-rules.ts';
export { bucketOf, bucketSeed } from './replication/steering/buckets.ts';
export { FrameKind, frameFields, steeringEtherType } from './replication/steering/frames.ts';
export * from './replication/steering/port.ts';
export type * from './views/admin-port.ts';
export type * from './views/coverage.ts';
export { compileQuery } from './views/flow-view.ts';
export type * from './views/health.ts';
export { unreplicatedReasons } from './views/reasons.ts';
export type * from './views/status.ts';
export type { GroupPorts } from './wiring/dependencies.ts';
export { Replicator, Witness, type WitnessOptions } from './wiring/node/replicator.ts';
