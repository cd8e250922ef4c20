export type { PeerCalls } from './calls/peer-calls.ts';
export { formats, type Topic, topic } from './calls/topic.ts';
export type { GroupPorts } from './dependencies.ts';
export * from './errors.ts';
export { parseAddress } from './flows/address.ts';
export type { FilterOptions } from './flows/domain.ts';
export { prepareRules } from './flows/replication-rules.ts';
export { forwardingStandbys } from './health/facts/traffic.ts';
export { alarmKey } from './health/judge/alarms.ts';
export { healthOf } from './health/judge/judge.ts';
export { rootProblemsOf } from './health/judge/root-problems.ts';
export { handshakeLevels, refusalOfReport } from './health/older-release.ts';
export { type HealthCode, problem, problemKinds } from './health/registry/problems.ts';
export { plainText } from './health/report.ts';
export type { UnplannedFailover } from './health/unplanned-failovers.ts';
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
export { MoveBars } from './moves/move-bars.ts';
export { Replicator, Witness, type WitnessOptions } from './node/replicator.ts';
export { Admin, type AdminOptions } from './operator/admin.ts';
export type { DrainStore, StoredMaintenance } from './operator/changes/drain-term.ts';
export type { FlowProbe } from './operator/drill/drill.ts';
export { explainLimits } from './operator/flows/explainer.ts';
export type { Mover } from './operator/guard/judgement.ts';
export {
  type Counts,
  type Endpoint,
  type SessionCounter,
  serviceKey,
} from './operator/guard/port.ts';
export type { RulesWatch, StoppedSessions } from './operator/guard/rules-watch.ts';
export { noCounts, type SessionCounts } from './operator/guard/session-history.ts';
export { TrafficJudge } from './operator/guard/traffic-judge.ts';
export { SharedLog } from './operator/shared-log.ts';
export { HealthWatch } from './operator/status/health-watch.ts';
export type { Comparison } from './operator/status/status-board.ts';
export { TokenLog } from './operator/token-log.ts';
export * from './options.ts';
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
} from './path-checks/network.ts';
export { NetworkIndex } from './path-checks/network-index.ts';
export type { TakeoverRecord, TakeoverStore } from './path-checks/takeovers.ts';
export * from './ports.ts';
export { policyOf } from './role/modes/policies.ts';
export { TrackAge } from './role/rank.ts';
export { bucketOf, bucketSeed } from './steering/buckets.ts';
export { FrameKind, frameFields, steeringEtherType } from './steering/frames.ts';
export * from './steering/port.ts';
export { nextBeatMs, Turns } from './tasks.ts';
export type * from './views/admin-port.ts';
export type * from './views/coverage.ts';
export { compileQuery } from './views/flow-view.ts';
export type * from './views/health.ts';
export { unreplicatedReasons } from './views/reasons.ts';
export type * from './views/status.ts';
export { listText } from './wording.ts';
