import { problemKinds } from '../../src/health/registry/problems.ts';
import { type AlertKind, cluster, member, named, target } from './promql.ts';

const severityOfRisk = '{{ if gt $value 0.0 }}critical{{ else }}warning{{ end }}';
const severityOfLevel =
  '{{ if or (gt $value 0.0) (eq $labels.level "error") }}critical{{ else }}warning{{ end }}';

/** The alerts for the problems whose row in the registry names them. The names are public. */
export const problemAlerts: Readonly<Record<string, AlertKind>> = {
  RaftwallNoQuorum: {
    expression: named(`max by (${target}) (${causesOf('RaftwallNoQuorum')})`),
    for: '30s',
    severity: 'critical',
    summary: '{{ $labels.member }} has no quorum',
    description:
      "This node cannot commit new flows, so a failover can lose them. `raftwall status` shows each member's connection error.",
  },
  RaftwallNoActiveNode: {
    expression: withLabelsOf(
      `sum by (${cluster}, group) (raftwall_active) == 0`,
      perCluster(causesOf('RaftwallNoActiveNode')),
      cluster,
    ),
    for: '30s',
    severity: 'critical',
    summary: 'No node is active',
    description: 'Flows are not being replicated, so a failover now would lose the new ones.',
  },
  RaftwallNoStandby: {
    expression: perCluster(causesOf('RaftwallNoStandby')),
    for: '1m',
    severity: 'critical',
    summary: 'No standby can take over',
    description: 'Only the active node is ready. If it fails, established connections break.',
  },
  RaftwallCoverageLow: {
    expression: coverageExpression(),
    for: '1m',
    severity: 'critical',
    summary: 'Some flows would not survive a failover',
    description:
      'More than 1 % of the forwarded flows are not replicated. `raftwall doctor` names them.',
  },
  RaftwallSyncUnprotected: {
    expression: withLabelsOf(
      named('increase(raftwall_sync_unprotected_flows_total[5m]) > 0'),
      own(causesOf('RaftwallSyncUnprotected')),
      target,
    ),
    for: '30s',
    severity: 'warning',
    summary: '{{ $labels.member }} opened flows in mode sync before they were replicated',
    description: 'A failover could have lost them. The reason is {{ $labels.reason }}.',
  },
  RaftwallAsymmetricTraffic: {
    expression: `max by (${member}, level) (${withLevel(causesOf('RaftwallAsymmetricTraffic'))})`,
    severity: severityOfLevel,
    summary:
      'Asymmetric traffic passes {{ $labels.member }}, but replication.asymmetric is not set',
    description: 'New sessions on such paths do not open. `raftwall status` names an example.',
  },
  RaftwallNotReady: {
    expression: own(causesOf('RaftwallNotReady')),
    for: '1m',
    severity: severityOfRisk,
    summary: '{{ $labels.member }} is not ready',
    description:
      'Its kernel is not in sync with the table, or lacks capacity or rules. `raftwall status` names the reason.',
  },
  RaftwallSplitVip: {
    expression: perCluster(causesOf('RaftwallSplitVip')),
    for: '5s',
    severity: 'critical',
    summary: 'Split brain: two firewalls are VRRP MASTER',
    description: 'VRRP advertisements are blocked. `raftwall status` names the two.',
  },
  RaftwallCertificateExpires: {
    expression: own(causesOf('RaftwallCertificateExpires')),
    for: '1m',
    severity: 'warning',
    summary: 'A certificate of {{ $labels.member }} expires within 30 days, or has expired',
    description:
      'Members refuse each other without a valid one. Certificates that were issued together expire together.',
    anchor: 'certificate-expiring',
  },
  RaftwallMemberUnreachable: {
    // A node that is cut off reports all the others. Prometheus notices a dead one up to a scrape and its timeout later.
    expression: `max by (${member}) (${causesOf('RaftwallMemberUnreachable')}) unless on (${member}) (raftwall_member_reachable == 1 or raftwall:down)`,
    for: '75s',
    severity: severityOfRisk,
    summary: 'No other member can reach {{ $labels.member }}',
    description: 'Check the member link. `raftwall status` shows the connection error.',
  },
  RaftwallTablesDiffer: {
    expression: own(causesOf('RaftwallTablesDiffer')),
    severity: 'critical',
    summary: 'The table of {{ $labels.member }} differs from that of the active node',
    description:
      'Two members have different tables at the same log index. This is a bug, or faulty memory.',
  },
  RaftwallTableFull: {
    // A table at its limit has a few free rows at some scrapes.
    expression: perCluster(`max_over_time(${causesOf('RaftwallTableFull')}[5m])`),
    severity: 'critical',
    summary: 'The flow table is full',
    description:
      'New flows are not replicated, so a failover would lose them. They are added when others have closed.',
  },
  RaftwallTableNearlyFull: {
    expression: perCluster(causesOf('RaftwallTableNearlyFull')),
    for: '1m',
    severity: 'warning',
    summary: 'The flow table is nearly full',
    description: 'It is above 85 % of its limit. At the limit, new flows are not replicated.',
  },
  RaftwallProblem: {
    expression: `max by (${member}, code, level) (${withLevel(otherCauses())})`,
    for: '1m',
    severity: severityOfLevel,
    summary: '{{ or $labels.member "The cluster" }} has the problem {{ $labels.code }}',
    description: '`raftwall status` shows the cause and the remedy.',
    anchor: '{{ $labels.code }}',
  },
};

/** It fires only if no other critical alert names a cause, so it waits longer than they do. */
export const sessionsUnsafe: AlertKind = {
  expression: unsafeExpression(),
  for: '2m',
  severity: 'critical',
  summary: 'A failure now may lose sessions',
  description: 'The verdict has not been safe for two minutes. `raftwall status` names the reason.',
};

/** The nodes with a quorum decide, if there are any. Planned work and a trial are silent. Unproven sessions raise only a warning. */
function unsafeExpression(): string {
  const min = (series: string): string => `min by (${cluster}) (${series})`;
  const withQuorum =
    '(raftwall_sessions_unproven == 1 or raftwall_sessions_safe) and raftwall_quorum == 1';
  const excuses = [
    'raftwall_planned_changes > 0',
    'raftwall:maintenance',
    `${min('raftwall_trial unless raftwall_witness == 1')} == 1`,
    'ALERTS{alertname=~"Raftwall.+",alertname!~"RaftwallSessionsUnsafe|RaftwallFailover",alertstate="firing",severity="critical"}',
  ];
  const isUnsafe = `(${min(withQuorum)} or ${min('raftwall_sessions_safe')}) == 0`;
  return [isUnsafe, ...excuses].join(` unless on (${cluster}) `);
}

/** The warning is for flows that the operator has excluded, or for very few, so only the error fires. */
function coverageExpression(): string {
  const errors = `${causesOf('RaftwallCoverageLow')} and raftwall:cause{severity="error"}`;
  return `${perCluster(errors)} unless min by (${cluster}) (raftwall_trial + raftwall_witness) == 1`;
}

function codesWhere(isChosen: (alert: string | undefined) => boolean): string {
  const kinds = Object.entries(problemKinds).filter(([, { alert }]) => isChosen(alert));
  return kinds.map(([code]) => code).join('|');
}

function causesOf(name: string): string {
  return `raftwall:cause{code=~"${codesWhere((alert) => alert === name)}"}`;
}

/** It excludes codes, so that it also has those of a newer release. */
function otherCauses(): string {
  return `raftwall:cause{code!~"${codesWhere((alert) => alert !== undefined)}"}`;
}

function perCluster(causes: string): string {
  return `max by (${cluster}) (${causes})`;
}

/** Only from the member that has the problem, with the labels of its target. A node has no series of `raftwall_member_reachable` for itself. */
function own(causes: string): string {
  return `max without (code, severity) (${causes} unless on (${target}, member) raftwall_member_reachable)`;
}

/** The causes decide whether the alert fires. Where `details` has series, it takes their labels. */
function withLabelsOf(details: string, causes: string, on: string): string {
  return `(${details} and on (${on}) ${causes}) or on (${on}) ${causes}`;
}

/** The alert's own label `severity` replaces that of the problem. */
function withLevel(causes: string): string {
  return `label_replace(${causes}, "level", "$1", "severity", "(.*)")`;
}
