import type { FlowTable } from '@raftwall/flow-table';
import type { ReplicatorCounters } from '../../base/metrics.ts';
import type { Clock, Consensus, HostFacts, Logger } from '../../base/ports.ts';
import type { Tasks } from '../../base/tasks.ts';
import type { ClusterState } from './cluster-state.ts';
import type { EventLog } from './event-log.ts';
import type { SetBatch } from './sets/set-table.ts';

/** What every node is given. */
export interface NodeDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: ReplicatorCounters;
  /** How this machine is set up, for comparison with the other members. */
  readonly hostFacts: () => Promise<HostFacts>;
  readonly state: ClusterState;
  readonly table: FlowTable;
  /** `state.sets` has applied a batch. */
  readonly onSets?: (batch: SetBatch, index: number, members: readonly string[]) => void;
}

/** What the parts of a node share. */
export interface NodeContext extends NodeDependencies {
  readonly consensus: Consensus;
  readonly events: EventLog;
  readonly tasks: Tasks;
  /** Entries up to this index were committed before this node started; infinite while that is not known. */
  readonly replayedUntil: () => number;
  readonly appliedIndex: () => number;
  /** A random id for a request. */
  readonly newId: () => string;
  /** Has all parts check their conditions, after the current callback. */
  readonly wake: () => void;
}
