import { drillRemedy, type UnreplicatedReason } from '../../views/reasons.ts';
import type { ProofReason } from '../proof/proof-messages.ts';
import { momentMs, type ProblemKind } from './problem-kind.ts';
import { allowAsymmetry } from './shared-remedies.ts';

/** Why flows are not replicated although nobody chose that. The other reasons come from the operator's filter. */
export const unintendedReasons: readonly UnreplicatedReason[] = [
  'nat-to-firewall',
  'no-group',
  'table-full',
  'vip-missing',
  'proxied',
  'ends-on-vip',
  'timeout-policy',
];

const syncRemedies = {
  deadline:
    'If the reason is deadline, check the disks and the member links, or raise replication.syncDeadlineMs.',
  'no-quorum': 'If the reason is no-quorum, start the other members or repair their links.',
  'not-active': 'If the reason is not-active, check why traffic passes a standby.',
  'table-full': 'If the reason is table-full, raise the flow limit.',
  'not-held':
    'If the reason is not-held, check for high CPU load, a flood, or a program that keeps flushing the rules.',
};

/** One round may be late on a busy host, so the alarm waits for the next one. */
const late = {
  showAfterMs: 2_400,
  remedy:
    'Check the CPU load and the disks of both firewalls, and the packet loss of the member link. If the problem stays, restart raftwalld on the firewall whose step failed.',
};
const restart = {
  remedy: 'Read `dmesg` on the firewall whose step failed, and restart raftwalld there.',
};
const proofReasons: Readonly<Record<ProofReason, Partial<ProblemKind>>> = {
  pending: { ...late, isAwaited: true, showAfterMs: 5_000 },
  'no-answer': late,
  behind: late,
  stale: late,
  uncommitted: late,
  'large-messages': {
    remedy: 'Check the MTU of the member link, and of each switch or tunnel on it.',
  },
  'no-events': {
    remedy: 'Set net.netfilter.nf_conntrack_events to 1 on that firewall, and check its CPU load.',
  },
  refusing: { remedy: 'Raise nf_conntrack_max on that firewall, and read `dmesg` there.' },
  'foreign-writes': {
    remedy:
      'Stop the program that changes the conntrack table on that firewall, such as conntrackd.',
  },
  missing: {
    remedy:
      'Run `raftwall verify --repair`. If the problem returns, check the CPU load and read `dmesg` on that firewall.',
  },
  kernel: restart,
};

export const flowKinds = {
  'proof-failed': {
    severity: 'error',
    title: 'There is no proof that a standby has the flows',
    cause:
      "Every two seconds, raftwalld checks that a sample of flows reaches each standby's kernel within a second. This check has failed, and the message names the step.",
    remedy:
      'Check the MTU and packet loss of the member link, and the CPU load and disks of both firewalls. Stop other programs that change the conntrack table. If the problem stays, restart raftwalld on the firewall whose step failed.',
    needsQuorum: true,
    risksSessions: true,
    follows: [
      { codes: ['kernel-events-off'], scope: 'named-member', effectReasons: ['no-events'] },
      { codes: ['kernel-nearly-full'], scope: 'named-member', effectReasons: ['refusing'] },
      { codes: ['conntrackd-running'], scope: 'same-member', effectReasons: ['foreign-writes'] },
    ],
    reasons: proofReasons,
  },
  'flows-not-replicated': {
    severity: 'warning',
    title: 'Some flows are not replicated',
    cause:
      'They depend on an address, a program or a timeout policy of one firewall, or capture.filter excludes them. Excluded flows raise no alert.',
    remedy:
      'Use a VIP for NAT, and widen capture.filter if these flows should survive. `raftwall explain` gives the reason for each flow.',
    isUnlogged: true,
    alert: 'RaftwallCoverageLow',
    // Above `unreplicatedShareMax`, without the flows that the operator has excluded.
    reasons: { unintended: { severity: 'error', risksSessions: true } },
    risksSessions: false,
    check: 'coverage.flows',
    localCheck: 'coverage.flows',
  },
  'sessions-unproven': {
    severity: 'warning',
    title: 'Some sessions are unproven',
    cause:
      'They are replicated, but a standby cannot test their path before it takes over. For example, only the MASTER has an address, a route or a tunnel there.',
    remedy: drillRemedy,
    needsQuorum: true,
    isUnlogged: true,
    showAfterMs: 5_000,
    risksSessions: false,
    check: 'coverage.unproven',
    localCheck: 'coverage.unproven',
  },
  'table-nearly-full': {
    severity: 'warning',
    title: 'The replicated table is nearly full',
    cause: 'The table is above 85 % of its limit. At the limit, new flows are not replicated.',
    remedy:
      'Raise the limit with `raftwall flows limit COUNT`, or exclude more flows with capture.filter.',
    alert: 'RaftwallTableNearlyFull',
    risksSessions: false,
    check: 'cluster.table-limit',
  },
  'table-full': {
    severity: 'error',
    title: 'The replicated table is full',
    cause: 'New flows are not replicated, so a failover loses them.',
    remedy:
      'Raise the limit with `raftwall flows limit COUNT`, or exclude more flows with capture.filter.',
    isUnlogged: true,
    alert: 'RaftwallTableFull',
    risksSessions: true,
    check: 'cluster.table-limit',
  },
  'tables-differ': {
    severity: 'error',
    title: 'The tables of two members differ',
    cause: 'This is a bug in raftwall, or faulty memory.',
    remedy:
      'Save the output of `raftwall verify` for a bug report. Then run `raftwall verify --repair`.',
    isShared: true,
    alert: 'RaftwallTablesDiffer',
    risksSessions: true,
    check: 'daemon.tables',
  },
  'asymmetric-traffic': {
    severity: 'error',
    title: 'Traffic is asymmetric',
    cause:
      'The routes lead the two directions of a flow through different firewalls. The firewall that gets the replies lacks the flow and drops them, so new sessions do not open.',
    remedy: `${allowAsymmetry} Or route both directions through one firewall; this problem then ends after 5 minutes.`,
    isShared: true,
    alert: 'RaftwallAsymmetricTraffic',
    risksSessions: false,
  },
  'asymmetric-ungrouped': {
    severity: 'error',
    title: 'Traffic between two MASTERs is in no traffic group',
    cause:
      'The client and the server have their gateways on different firewalls. No group in vrrp.groups selects their networks, so their flows are not replicated. The firewall that gets the replies lacks the flow and drops them, so new sessions do not open.',
    remedy:
      'In raftwall.yaml of every member, add each network to select.prefixes of the group that has the gateway VIP of that network. On the firewalls, also set `replication.asymmetric: true`. Then run `systemctl stop raftwalld` on all members, and `systemctl start raftwalld` on all.',
    isShared: true,
    risksSessions: true,
  },
  'asymmetric-connections': {
    severity: 'warning',
    title: 'Established connections take asymmetric paths',
    cause:
      'This firewall forwards only one direction of these connections. They continue, but new sessions on this path would not open.',
    remedy: `${allowAsymmetry} Or route both directions through one firewall.`,
    isShared: true,
    alert: 'RaftwallAsymmetricTraffic',
    risksSessions: false,
  },
  'asymmetric-mismatch': {
    severity: 'error',
    title: 'The firewalls differ in replication.asymmetric',
    cause:
      'With this key, a firewall asks the others for the flow of an unknown reply. A firewall that lacks the key neither asks nor answers. Sessions on asymmetric paths are delayed or do not open.',
    remedy: 'Set the same value on every firewall, and restart raftwalld on one at a time.',
    risksSessions: true,
  },
  'sync-rules-missing': {
    severity: 'error',
    title: 'The rules that hold packets are not installed',
    cause:
      'raftwalld is running, but cannot renew or reinstall the nftables table inet raftwall. New flows in mode sync are replicated as in mode async, and sessions on asymmetric paths do not open.',
    remedy:
      'Install nft, load the kernel module nft_queue, and stop any program that keeps flushing the rules. raftwalld tries again every 5 seconds.',
    isShared: true,
    showAfterMs: momentMs,
    risksSessions: false,
  },
  'sync-unprotected': {
    severity: 'warning',
    title: 'Flows in mode sync were unprotected',
    cause:
      'Their first reply passed before they were replicated, so a failover at that moment could have lost them.',
    remedy: Object.values(syncRemedies).join(' '),
    remedies: syncRemedies,
    isShared: true,
    isUnlogged: true,
    alert: 'RaftwallSyncUnprotected',
    follows: [
      { codes: ['no-quorum'], scope: 'any', effectReasons: ['no-quorum'] },
      { codes: ['table-full'], scope: 'any', effectReasons: ['table-full'] },
      { codes: ['sync-rules-missing'], scope: 'same-member', effectReasons: ['not-held'] },
    ],
    reasons: Object.fromEntries(
      Object.entries(syncRemedies).map(([reason, remedy]) => [reason, { remedy }]),
    ),
    risksSessions: false,
  },
} as const satisfies Record<string, ProblemKind>;
