export type {
  ActivationView,
  BackupInfo,
  Coverage,
  DrillMove,
  DrillReport,
  DrillRequest,
  ExpectationView,
  Explanation,
  Failover,
  FlowEvent,
  FlowExplanation,
  FlowOrderResult,
  FlowQuery,
  FlowView,
  Health,
  MemberChange,
  MemberStatus,
  NodeEvent,
  NodeStatus,
  Problem as HealthProblem,
  SurveyReport,
  TupleView,
  VerifyReport,
} from '@raftwall/replicator';
export type {
  ChartSample,
  LocalRulesFiles,
  MemberReport,
  RulesOptions,
  RulesOrigin,
  RulesRequest,
  RulesResult,
  SettingsResult,
  SettingsView,
  TrialMember,
} from '../cluster-ports.ts';
export type { ProblemCode } from '../problem.ts';
export type * from '../timeline-port.ts';
export type { ApiToken, ApiTokenDelivery } from '../token-port.ts';
export {
  AdminClient,
  type ChangeQuery,
  type ClientFlowPage,
  type ClientFlowQuery,
  type Readiness,
  type SnapshotDownload,
} from './admin-client.ts';
export { maintenanceSecondsMax, moveWaitSecondsMax } from './drain-options.ts';
export {
  BadAnswerError,
  isWaitingForCluster,
  NO_CLUSTER_YET,
  RefusedError,
  UnreachableError,
} from './errors.ts';
export { FetchTransport } from './fetch-transport.ts';
export { groupedAdvice } from './grouped-advice.ts';
export { groupedProblems } from './grouped-problems.ts';
export { type ClientTarget, NodeTransport } from './node-transport.ts';
export { confirmSeconds, messageLengthMax, rulesBytesMax } from './rules-limits.ts';
export type { Transport } from './transport.ts';
export * from './verdict-view.ts';
