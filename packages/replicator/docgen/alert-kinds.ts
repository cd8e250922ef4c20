/** A Prometheus alert for the problems whose row names it. */
export interface AlertKind {
  /** Chooses the labels, by which operators route the alert. @param problems selects their series of `raftwall_problem` */
  readonly expression: (problems: string) => string;
  readonly for?: string;
  readonly severity: string;
  readonly summary: string;
  readonly description: string;
  /** Default: its section in the runbook. */
  readonly runbook?: string;
}

const severityOfLevel = '{{ if eq $labels.level "error" }}critical{{ else }}warning{{ end }}';

/** The names are public. */
export const alertKinds: Readonly<Record<string, AlertKind>> = {
  RaftwallNoQuorum: {
    expression: (problems) => `max by (instance) (${problems})`,
    for: '10s',
    severity: 'critical',
    summary: '{{ $labels.instance }} has no quorum',
    description:
      "This node cannot commit new flows, so a failover can lose them. `raftwall status` shows each member's connection error.",
  },
  RaftwallNoActiveNode: {
    expression: (problems) =>
      withLabelsOf('sum by (group) (raftwall_active) == 0', `max(${problems})`),
    for: '30s',
    severity: 'critical',
    summary: 'No node is active',
    description: 'Flows are not being replicated, so a failover now would lose the new ones.',
  },
  RaftwallNoStandby: {
    expression: (problems) => `max(${problems})`,
    for: '60s',
    severity: 'critical',
    summary: 'No standby can take over',
    description: 'Only the active node is ready. If it fails, established connections break.',
  },
  RaftwallCoverageLow: {
    expression: coverageExpression,
    for: '5m',
    severity: 'warning',
    summary: 'Some flows would not survive a failover',
    description:
      'More than 1 % of the forwarded flows are not replicated. `raftwall doctor` names them.',
  },
  RaftwallSyncUnprotected: {
    expression: (problems) =>
      withLabelsOf(
        'increase(raftwall_sync_unprotected_flows_total[5m]) > 0',
        own(problems),
        'instance',
      ),
    severity: 'warning',
    summary: '{{ $labels.instance }} opened flows in mode sync before they were replicated',
    description: 'A failover could have lost them. The reason is {{ $labels.reason }}.',
  },
  RaftwallAsymmetricTraffic: {
    expression: (problems) => `max by (member, level) (${withLevel(problems)})`,
    severity: severityOfLevel,
    summary:
      'Asymmetric traffic passes {{ $labels.member }}, but replication.asymmetric is not set',
    description: 'New sessions on such paths do not open. `raftwall status` names an example.',
  },
  RaftwallNotReady: {
    expression: own,
    for: '2m',
    severity: 'warning',
    summary: '{{ $labels.instance }} is not ready',
    description:
      'Its kernel is not in sync with the table, or lacks capacity or rules. `raftwall status` names the reason.',
  },
  RaftwallSplitVip: {
    expression: (problems) => withLabelsOf('raftwall_split_vip == 1', perNode(problems)),
    for: '5s',
    severity: 'critical',
    summary: 'Split brain: two firewalls are VRRP MASTER',
    description: '{{ $labels.instance }} reports a second MASTER. VRRP advertisements are blocked.',
  },
  RaftwallCertificateExpires: {
    expression: own,
    for: '1m',
    severity: 'warning',
    summary: 'A certificate of {{ $labels.instance }} expires within 30 days, or has expired',
    description:
      'Members refuse each other without a valid one. Certificates that were issued together expire together.',
  },
  RaftwallMemberUnreachable: {
    // A node that is cut off reports all the others.
    expression: (problems) =>
      `max by (member) (${problems}) unless on (member) raftwall_member_reachable == 1`,
    for: '30s',
    severity: 'warning',
    summary: 'No node can reach member {{ $labels.member }}',
    description:
      'Another failure may cost the quorum. `raftwall status` shows the connection error.',
  },
  RaftwallTablesDiffer: {
    expression: own,
    severity: 'critical',
    summary: 'The table of {{ $labels.instance }} differs from that of the active node',
    description:
      'Two members have different tables at the same log index. This is a bug, or faulty memory.',
  },
  RaftwallTableFull: {
    // A table at its limit has a few free rows at some scrapes.
    expression: (problems) =>
      withLabelsOf(
        'increase(raftwall_capture_table_full_total[5m]) > 0',
        perNode(`max_over_time(${problems}[5m])`),
      ),
    severity: 'critical',
    summary: 'The flow table is full on {{ $labels.instance }}',
    description:
      'New flows are not replicated, so a failover would lose them. They are added when others have closed.',
  },
  RaftwallTableNearlyFull: {
    expression: perNode,
    for: '1m',
    severity: 'warning',
    summary: 'The flow table is nearly full on {{ $labels.instance }}',
    description: 'It is above 85 % of its limit. At the limit, new flows are not replicated.',
  },
  RaftwallProblem: {
    // Every problem whose row names no alert.
    expression: (problems) => `max by (code, member, level) (${withLevel(problems)})`,
    for: '1m',
    severity: severityOfLevel,
    summary: '{{ or $labels.member "The cluster" }} has the problem {{ $labels.code }}',
    description: '`raftwall status` shows the cause and the remedy.',
    runbook: 'docs/operations/troubleshooting.md#{{ $labels.code }}',
  },
};

/** One alert for each node that reports the problem, with the labels of its scrape target. */
function perNode(problems: string): string {
  return `max without (code, severity, member) (${problems})`;
}

/** Only from the member that has the problem. A node has no series of `raftwall_member_reachable` for itself. */
function own(problems: string): string {
  return perNode(`${problems} unless on (instance, member) raftwall_member_reachable`);
}

/** The problems decide whether the alert fires. Where `details` has series, it takes their labels. */
function withLabelsOf(details: string, problems: string, on = ''): string {
  return `(${details} and on (${on}) ${problems}) or on (${on}) ${problems}`;
}

/** The alert's own label `severity` replaces that of the problem. */
function withLevel(problems: string): string {
  return `label_replace(${problems}, "level", "$1", "severity", "(.*)")`;
}

/** The warning is for flows that the operator has excluded, or for very few, so only the error fires. */
function coverageExpression(problems: string): string {
  const errors = `${problems} and raftwall_problem{severity="error"}`;
  return `max(${errors}) unless min(raftwall_trial + raftwall_witness) == 1`;
}
