import type { ApiOptions } from './api-options.ts';
import type { CaptureOptions } from './capture-options.ts';
import type { ClusterOptions } from './cluster-options.ts';
import type { ComparisonOptions } from './comparison-options.ts';
import type { FailoverOptions } from './failover-options.ts';
import type { KernelOptions } from './kernel-options.ts';
import type { LogOptions, NodeOptions, PeersOptions } from './node-options.ts';
import type { ReplicationConfig } from './replication-options.ts';
import type { RoutingOptions } from './routing-options.ts';
import type { RulesOptions } from './rules-options.ts';
import type { SetOption } from './set-options.ts';
import type { SteeringOptions } from './steering-options.ts';
import type { VrrpOptions } from './vrrp-options.ts';

export type { ApiOptions } from './api-options.ts';
export type { LogLevel } from './node-options.ts';
export type { TrafficGroupOptions, VrrpInstanceOption, VrrpOptions } from './vrrp-options.ts';

/** The whole configuration of one daemon: validated, complete with defaults, deeply frozen. */
export interface DaemonConfig {
  /** Must be equal on all members. */
  readonly cluster: ClusterOptions;
  readonly node: NodeOptions;
  readonly peers: PeersOptions;
  readonly api: ApiOptions;
  /** Null: no VRRP, the Raft leader is the active node. */
  readonly vrrp: VrrpOptions | null;
  /** Null or absent: no routing daemon follows this node. */
  readonly routing?: RoutingOptions | null;
  /** Null or absent: no other failover manager moves the traffic. */
  readonly failover?: FailoverOptions | null;
  /** Null or absent: packets stay on the firewall that they reach. */
  readonly steering?: SteeringOptions | null;
  readonly capture: CaptureOptions;
  /** Every flow is `async` when absent. */
  readonly replication?: ReplicationConfig;
  readonly sets?: readonly SetOption[] | null;
  /** Null or absent: the rules are the operator's alone. */
  readonly rules?: RulesOptions | null;
  readonly kernel: KernelOptions;
  /** Absent: no difference between the members is accepted. */
  readonly comparison?: ComparisonOptions;
  readonly log: LogOptions;
}
