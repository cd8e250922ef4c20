export { heirs } from './activity/heirs.ts';
export { Admin, type AdminOptions } from './admin/admin.ts';
export type * from './admin/admin-port.ts';
export type { FlowProbe } from './admin/drill.ts';
export { explainLimits } from './admin/explainer.ts';
export { compileQuery, protocolNames, stateNames, viewFlow } from './admin/flow-view.ts';
export type * from './admin/status.ts';
export {
  type LossReason,
  type UnreplicatedReason,
  unreplicatedReasons,
} from './coverage/reasons.ts';
export type * from './coverage/views.ts';
export * from './errors.ts';
export { ReplicatorCounters } from './metrics.ts';
export * from './options.ts';
export * from './ports.ts';
export { Replicator } from './replicator.ts';
export type { GroupPorts, ReplicatorDependencies } from './replicator-dependencies.ts';
export {
  Checkpointer,
  type CheckpointerOptions,
  type CheckpointStore,
  checkpointerDefaults,
} from './state/checkpointer.ts';
export { ClusterState, type Outcome } from './state/cluster-state.ts';
export { GroupSelectors } from './state/group-selectors.ts';
export { RaftConsensus } from './state/raft-consensus.ts';
export { ReplicatedStateMachine } from './state/state-machine.ts';
export { Witness, type WitnessOptions } from './witness.ts';
