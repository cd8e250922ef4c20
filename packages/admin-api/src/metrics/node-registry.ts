import type { AdminPort, ReplicatorCounters, UnplannedFailover } from '@raftwall/replicator';
import { collectDefaultMetrics, Registry } from 'prom-client';
import { registerNodeMetrics } from '../node-metrics.ts';
import { registerReplicatorMetrics } from '../replicator-metrics.ts';
import { apiMetrics } from './api-metrics.ts';
import { CERTIFICATE_METRICS } from './certificate-metrics.ts';
import { registerCoverageMetrics } from './coverage-metrics.ts';
import { type MetricsOf, register } from './described-metrics.ts';
import { registerProblemMetrics } from './problem-metrics.ts';
import { registerProofMetrics } from './proof-metrics.ts';
import { RAFT_METRICS } from './raft-metrics.ts';
import { registerSharedStateMetrics } from './shared-state-metrics.ts';
import { CHECKPOINT_METRICS, LOG_METRICS, SNAPSHOT_METRICS } from './storage-metrics.ts';
import { registerTableMetrics, type TableUsage } from './table-metrics.ts';
import { registerUnplannedFailovers, TakeoverMetrics } from './takeover-metrics.ts';
import { TRANSPORT_METRICS } from './transport-metrics.ts';

/** Metrics of prom-client that are left out. */
const LEFT_OUT = [
  // Gauges that are named as counters; what they count is there by type as well.
  ...['active_handles_total', 'active_requests_total', 'active_resources_total'],
  // Their timer wakes a process at rest a hundred times a second. `raftwall_raft_loop_delay_seconds` has one that runs anyway.
  ...['min', 'max', 'mean', 'stddev', 'p50', 'p90', 'p99'].map(
    (it) => `eventloop_lag_${it}_seconds`,
  ),
].map((name) => `nodejs_${name}`);
const NEVER_MS = 2 ** 31 - 1;

/** What is looked at when somebody scrapes. */
export interface Observed {
  readonly node: Pick<AdminPort, 'status' | 'onEvent'>;
  /** Null leaves out what the replicator counts. */
  readonly counters: ReplicatorCounters | null;
  /** Null leaves out the sizes of the table. */
  readonly tableUsage: (() => TableUsage) | null;
  /** Default: none. */
  readonly unplannedFailovers?: () => readonly UnplannedFailover[];
}

/** All metrics of one node: those that its parts count by, and those that are read from it. */
export class NodeRegistry {
  readonly registry = new Registry();
  readonly raft: MetricsOf<typeof RAFT_METRICS>;
  readonly log: MetricsOf<typeof LOG_METRICS>;
  readonly snapshots: MetricsOf<typeof SNAPSHOT_METRICS>;
  readonly checkpoint: MetricsOf<typeof CHECKPOINT_METRICS>;
  readonly transport: MetricsOf<typeof TRANSPORT_METRICS>;
  readonly certificates: MetricsOf<typeof CERTIFICATE_METRICS>;

  constructor() {
    collectDefaultMetrics({ register: this.registry, eventLoopMonitoringPrecision: NEVER_MS });
    for (const name of LEFT_OUT) this.registry.removeSingleMetric(name);
    this.raft = register(this.registry, RAFT_METRICS);
    this.log = register(this.registry, LOG_METRICS);
    this.snapshots = register(this.registry, SNAPSHOT_METRICS);
    this.checkpoint = register(this.registry, CHECKPOINT_METRICS);
    this.transport = register(this.registry, TRANSPORT_METRICS);
    this.certificates = register(this.registry, CERTIFICATE_METRICS);
    apiMetrics(this.registry);
  }

  /** Adds what is read from the node; once. */
  observe({ node, counters, tableUsage, unplannedFailovers = () => [] }: Observed): void {
    registerNodeMetrics(this.registry, node);
    registerCoverageMetrics(this.registry, node);
    registerProblemMetrics(this.registry, node);
    registerProofMetrics(this.registry, node);
    registerSharedStateMetrics(this.registry, node);
    new TakeoverMetrics(this.registry, node);
    registerUnplannedFailovers(this.registry, node, unplannedFailovers);
    if (counters !== null) registerReplicatorMetrics(this.registry, counters);
    if (tableUsage !== null) registerTableMetrics(this.registry, tableUsage);
  }
}
