/**
 * Raft for TypeScript. Begin with `openNode`, which starts one member of a cluster.
 *
 * It is built from `RaftNode`, `SegmentLogStore`, `FileSnapshotStore` and `TcpTransport`. `docs/parts.md` shows how to combine
 * those yourself. `raft-ts/core` is the algorithm alone, without I/O.
 */

export * from './core/index.ts';
export {
  AppliedBeyondLogError,
  AssertionFailedError,
  BootstrapMismatchError,
  BusyError,
  ClosedError,
  ConfigChangeInProgressError,
  ConfigConflictError,
  EntryTooLargeError,
  type ErrorMetadata,
  InvalidMembershipError,
  InvalidOptionError,
  LearnerNotLevelError,
  MemberFailedError,
  NotLeaderError,
  ProposalDroppedError,
  ProposalUnknownError,
  RaftError,
  ReadIndexFailedError,
  SnapshotUnavailableError,
  StateBehindLogError,
  TransferFailedError,
} from './errors.ts';
export type { Counter, Gauge, Histogram, RaftMetrics } from './metrics.ts';
export type { Listener } from './node/emitter.ts';
export type { Position } from './node/guest.ts';
export type { GivenUpReason } from './node/promoter.ts';
export type { Applied } from './node/proposal-table.ts';
export type { RaftEvents } from './node/raft-events.ts';
export { RaftNode, type RaftNodeDependencies } from './node/raft-node.ts';
export type { ReadPolicy } from './node/requests.ts';
export type { MemberStatus, RaftStatus } from './node/status.ts';
export { SystemClock } from './node/system-clock.ts';
export {
  type LimitOptions,
  type RaftNodeOptions,
  type TimingOptions,
  timingProfiles,
} from './options.ts';
export type {
  AppendBatch,
  BootstrapMembers,
  Clock,
  Done,
  LogReader,
  LogStore,
  RestoredState,
  SnapshotContent,
  SnapshotOffered,
  SnapshotReader,
  SnapshotStore,
  SnapshotWriter,
  StateMachine,
  StrangerPolicy,
  Transport,
} from './ports.ts';
export type { StateSnapshots } from './replica/json-state-machine.ts';
export { type OpenNodeOptions, openNode } from './replica/open-node.ts';
export type { Replica } from './replica/replica.ts';
export * from './sessions/index.ts';
export * from './storage/index.ts';
export * from './transport/index.ts';
