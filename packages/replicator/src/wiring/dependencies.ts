import type {
  Activity,
  AddressSource,
  ArrivalQueue,
  FailoverManager,
  Kernel,
  LocalDisk,
  ProxySockets,
  ReadinessSink,
  ReplyQueue,
  RouteSink,
} from '../base/ports.ts';
import type { NodeDependencies } from '../cluster/log/node-context.ts';
import type { Network } from '../health/path-checks/network.ts';
import type { TakeoverStore } from '../health/path-checks/takeovers.ts';
import type { MoveBlockers } from '../moves/runner/move-blockers.ts';
import type { SteeringKernel } from '../replication/steering/port.ts';

/** The connection to VRRP for one traffic group. */
export interface GroupPorts {
  readonly activity: Activity;
  readonly readinessSink: ReadinessSink;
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
  /** The same for bare ACKs that may answer a SYN. */
  readonly challengeQueue?: ArrivalQueue | null;
  /** Only beside a routing daemon. */
  readonly routeSink?: RouteSink | null;
  /** Only with the section `failover`. */
  readonly failoverManager?: FailoverManager | null;
  /** Only with the section `steering`. */
  readonly steeringKernel?: SteeringKernel | null;
  /** Why this firewall lacks settings or set elements. Once it is ready, only a lasting cause counts. */
  readonly sharedStateLack?: (isReady: boolean) => string | null;
  /** Why the kernel has lacked the cluster's rules since the boot. A MASTER yields for that, too. */
  readonly rulesLack?: () => string | null;
  /** Why a firewall that has joined must not take traffic yet; null if it may. */
  readonly joinBlocker?: () => string | null;
  /** Without them, a failback waits for no supervisor. */
  readonly moveBlockers?: MoveBlockers;
  /** For the failover history. Default: that of the system. */
  readonly wallClockMs?: () => number;
  /** Without it, no flows are restored after a boot. */
  readonly disk?: LocalDisk;
  /** Called once for each traffic group. Without it, interfaces and routes are not checked. */
  readonly openNetwork?: (group: string) => { network: Network; store: TakeoverStore };
  readonly proxySockets?: ProxySockets;
  /** Whether a rule gives flows a timeout policy. */
  readonly hasTimeoutPolicies?: () => boolean;
  readonly portsOf: (group: string) => GroupPorts;
  readonly addresses: AddressSource;
  /** All that keepalived.conf has, as far as it is known. */
  readonly declaredVips?: () => readonly string[];
  readonly errnoName: (errno: number) => string;
  /** The name of the program that has a netlink port id, if it still runs. */
  readonly programOf: (portId: number) => string | null;
}
