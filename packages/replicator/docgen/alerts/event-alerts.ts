import { type AlertKind, cluster, exceptMaintenance, member, named, target } from './promql.ts';

const failover = `${member}, to, cause, group, epoch`;
const firingFailovers = 'ALERTS{alertname="RaftwallFailover",alertstate="firing"}';

/** A measurement of one member. */
function measured(series: string): string {
  return exceptMaintenance(named(series));
}

/** Its alert must wait for longer than this window. Otherwise one stall, as during a boot or an election, would raise it. */
function isSlow(histogram: string): string {
  return `histogram_quantile(0.99, sum by (${target}, le) (rate(${histogram}_bucket[2m]))) > 0.1`;
}

/** Every drain and transfer changes the leader on purpose. A member that reboots may not be scraped after its transfer. */
function electionsExpression(): string {
  const changes = `max by (${cluster}) (increase(raftwall_raft_leader_changes_total[10m]))`;
  const transfers = `sum by (${cluster}) (increase(raftwall_raft_transfers_total[10m]))`;
  return `${changes} - ${transfers} > 5 unless on (${cluster}) max_over_time(raftwall:maintenance[10m])`;
}

/** The alerts that rest on events and measurements. The names are public. One that another inhibits waits longer than that one. */
export const eventAlerts: Readonly<Record<string, AlertKind>> = {
  RaftwallFailover: {
    expression: `max by (${failover}) (last_over_time(raftwall_unplanned_failover_age_seconds[5m]) < 300 or (${firingFailovers} and on (${member}) raftwall:down))`,
    severity: 'critical',
    summary: 'Unplanned failover from {{ $labels.member }} to {{ $labels.to }}',
    description:
      'The cause is {{ $labels.cause }}. This alert lasts for five minutes, or until {{ $labels.member }} answers again. `raftwall events` has the details.',
  },
  RaftwallDown: {
    expression: exceptMaintenance('raftwall:down'),
    for: '30s',
    severity: 'critical',
    summary: 'raftwalld does not answer on {{ $labels.member }}',
    description:
      'Prometheus could not scrape {{ $labels.instance }} for 30 s. If the firewall is up, its kernel keeps forwarding, but it cannot take over.',
  },
  RaftwallLeaderChanges: {
    expression: electionsExpression(),
    severity: 'warning',
    summary: 'The leader changes too often',
    description:
      'More than five unplanned changes of leader in ten minutes: the network or a disk is slower than the election timeout.',
  },
  RaftwallCommitSlow: {
    expression: measured(
      `${isSlow('raftwall_raft_proposal_seconds')} unless on (${target}) raftwall_quorum == 0`,
    ),
    for: '4m',
    severity: 'warning',
    summary: 'Commits are slow on {{ $labels.member }}',
    description: 'The slowest 1 % of commits take more than 100 ms.',
  },
  RaftwallLoopLate: {
    expression: measured(isSlow('raftwall_raft_loop_delay_seconds')),
    for: '3m',
    severity: 'warning',
    summary: 'The main loop of {{ $labels.member }} is late',
    description:
      'Timers run more than 100 ms late: the firewall is short of CPU, which delays replication and elections.',
  },
  RaftwallDiskSlow: {
    expression: measured(isSlow('raftwall_log_append_seconds')),
    for: '3m',
    severity: 'warning',
    summary: 'The disk of {{ $labels.member }} is slow',
    description: 'The slowest 1 % of log writes take more than 100 ms.',
  },
  RaftwallSnapshotFailing: {
    expression: measured('increase(raftwall_raft_snapshot_failures_total[15m]) > 3'),
    severity: 'warning',
    summary: 'Snapshots fail on {{ $labels.member }}',
    description:
      'More than three snapshots or transfers failed in 15 minutes: the log cannot be compacted, or a member cannot catch up.',
  },
  RaftwallKernelLag: {
    // A witness has no kernel.
    expression: measured(
      'raftwall_applied_index - raftwall_kernel_index > 10000 and raftwall_witness == 0 unless raftwall_trial == 1',
    ),
    for: '4m',
    severity: 'warning',
    summary: 'The kernel of {{ $labels.member }} lags behind the table',
    description: 'More than 10,000 entries are not in the kernel yet.',
  },
  RaftwallKernelNearlyFull: {
    expression: measured('raftwall_kernel_entries / (raftwall_kernel_entries_max > 0) > 0.85'),
    for: '90s',
    severity: 'warning',
    summary: 'The connection-tracking table of {{ $labels.member }} is nearly full',
    description:
      'It is above 85 % of its limit. At 90 %, no more flows are injected and the node is not ready.',
  },
  RaftwallKernelRefuses: {
    expression: measured(
      `sum by (${target}) (rate(raftwall_kernel_failures_total{errno!="EEXIST",errno!="ENOENT"}[5m])) > 1`,
    ),
    for: '2m',
    severity: 'warning',
    summary: 'The kernel of {{ $labels.member }} refuses commands',
    description:
      'More than one command per second fails with an error other than EEXIST or ENOENT.',
  },
  RaftwallUncommittedOld: {
    expression: measured(
      `raftwall_oldest_uncommitted_seconds > 2 unless on (${target}) raftwall_quorum == 0`,
    ),
    for: '30s',
    severity: 'critical',
    summary: 'Captured flows of {{ $labels.member }} do not commit',
    description:
      'The node has a quorum, but its oldest captured change has waited for more than 2 s.',
  },
  RaftwallOverruns: {
    expression: measured('increase(raftwall_kernel_event_overruns_total[10m]) > 3'),
    for: '4m',
    severity: 'warning',
    summary: 'The kernel drops events on {{ $labels.member }}',
    description:
      'More than three overruns in ten minutes. A resync repairs each of them, but costs CPU.',
  },
};
