import type { FlowTable } from '@raftwall/flow-table';
import type { ClusterState } from './log/cluster-state.ts';
import type { ReplicatorCounters } from './metrics.ts';
import type {
  Activity,
  AddressSource,
  ArrivalQueue,
  Clock,
  Consensus,
  FailoverManager,
  HostFacts,
  Kernel,
  LocalDisk,
  Logger,
  ReadinessSink,
  ReplyQueue,
  RouteSink,
} from './ports.ts';
import type { SetBatch } from './sets/set-table.ts';
import type { SteeringKernel } from './steering/port.ts';
import type { Tasks } from './tasks.ts';
import type { EventLog } from './views/event-log.ts';

/** The connection to VRRP for one traffic group. */
export interface GroupPorts {
  readonly activity: Activity;
  readonly readinessSink: ReadinessSink;
}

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

/** What a firewall's node is given. */
export interface ReplicatorDependencies extends NodeDependencies {
  readonly kernel: Kernel;
  /** Only where a flow's mode may be `sync`. */
  readonly replyQueue?: ReplyQueue | null;
  /** Only with asymmetric paths. It holds packets before conntrack sees them, and each `key` is the packet's own tuple. */
  readonly arrivalQueue?: ArrivalQueue | null;
  /** The same for RSTs that answer a SYN, and for ICMP errors, whose `key` is the inverse of the packet that they quote. */
  readonly refusalQueue?: ReplyQueue | null;
  /** Only beside a routing daemon. */
  readonly routeSink?: RouteSink | null;
  /** Only with the section `failover`. */
  readonly failoverManager?: FailoverManager | null;
  /** Only with the section `steering`. */
  readonly steeringKernel?: SteeringKernel | null;
  /** Why this firewall lacks settings or set elements. Once it is ready, only a lasting cause counts. */
  readonly sharedStateLack?: (isReady: boolean) => string | null;
  /** Why a firewall that has joined must not take traffic yet; null if it may. */
  readonly joinBar?: () => string | null;
  /** Without it, no flows are restored after a boot. */
  readonly disk?: LocalDisk;
  readonly portsOf: (group: string) => GroupPorts;
  readonly addresses: AddressSource;
  readonly errnoName: (errno: number) => string;
  /** The name of the program that has a netlink port id, if it still runs. */
  readonly programOf: (portId: number) => string | null;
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
