import type { Problem } from '../../views/health.ts';
import { differenceKinds } from './difference-kinds.ts';
import { harmKinds } from './harm-kinds.ts';
import { hostKinds } from './host-kinds.ts';
import type { ProblemKind } from './problem-kind.ts';
import { failedDisk, readinessCauses, unready } from './shared-causes.ts';
import { allowAsymmetry, rejoin, renew } from './shared-remedies.ts';
import { sharedStateKinds } from './shared-state-kinds.ts';
import { steeringKinds } from './steering-kinds.ts';

const pairFailover = 'A pair fails over without a witness only in the VRRP modes follow and lead.';
const syncRemedies = {
  deadline: 'For deadline, check the disks and links, or raise replication.syncDeadlineMs.',
  'no-quorum': 'For no-quorum, check the other members.',
  'not-active': 'For not-active, check why traffic passes a standby.',
  'table-full': 'For table-full, raise the flow limit.',
  'not-held':
    'For not-held, check for high CPU load, a flood, or a program that keeps flushing the rules.',
};

const members = {
  'no-quorum': {
    severity: 'error',
    title: 'No quorum',
    isSelfExplanatory: true,
    cause:
      'This node cannot reach a majority of the voters, or they have no leader yet. The firewalls keep forwarding, but no flow is replicated.',
    remedy:
      'Fix the connection errors of the other members. If a majority is lost permanently, run `systemctl stop raftwalld` on all survivors. Then run `raftwall recover --yes` on one of them, the MASTER if possible, and follow the steps that it prints.',
    alert: 'RaftwallNoQuorum',
    follows: [{ codes: ['connection'], scope: 'lost-majority' }],
  },
  'member-link-down': {
    severity: 'warning',
    title: 'One of the links to a member is down',
    isSelfExplanatory: true,
    cause:
      'The member lacks the address, or the link has no carrier or drops packets in one direction or above some size. Replication goes on over another link.',
    remedy:
      'Check the cable, the switch and the MTU, and that the member has the address. Allow the member port on that interface in the input rules.',
    isShared: true,
    follows: [{ codes: ['member-link-down'], scope: 'same-link' }],
  },
  'member-unreachable': {
    severity: 'error',
    title: 'A member is unreachable',
    isSelfExplanatory: true,
    cause:
      'The firewall is down, raftwalld hangs or is not running there, or the member port is blocked.',
    remedy:
      'Run `systemctl status raftwalld` on that firewall. Check the link, and that both firewalls accept TCP to the member port.',
    alert: 'RaftwallMemberUnreachable',
    isConnection: true,
    follows: [{ codes: ['no-quorum'], scope: 'isolated-node' }],
  },
  'member-one-way': {
    severity: 'error',
    title: 'A member is connected in one direction only',
    isSelfExplanatory: true,
    cause:
      'The member port is blocked in one direction. Each member connects to every other member. A node that has not been added to a cluster of an older release gets no connections either.',
    remedy: 'Accept TCP to the member port from all other members, on every firewall.',
    isConnection: true,
  },
  'member-address-changed': {
    severity: 'error',
    title: "A member's address has changed",
    isSelfExplanatory: true,
    cause:
      'The cluster keeps the address with which the member was added. Editing cluster.members does not change it.',
    remedy: `Restore the old address of that firewall. To keep the new one, ${rejoin}.`,
    isConnection: true,
  },
  'cluster-name-mismatch': {
    severity: 'error',
    title: 'A member has another cluster name',
    isSelfExplanatory: true,
    cause: 'cluster.name differs between the two nodes, so they refuse each other.',
    remedy: `Correct cluster.name on the firewall that differs from the majority. Then ${rejoin}.`,
    isConnection: true,
  },
  'member-certificate-untrusted': {
    severity: 'error',
    title: "A member's certificate is from another CA",
    isSelfExplanatory: true,
    cause: 'The CA in peers.tls.ca of this node did not sign the certificate of that member.',
    remedy:
      "Copy the files of peers.tls.ca and peers.tls.caKey from a working member to the firewall that differs, and run `systemctl reload raftwalld` there. Without peers.tls.caKey, also issue its certificate from the cluster's CA.",
    isConnection: true,
  },
  'member-certificate-expired': {
    severity: 'error',
    title: "A member's certificate is expired or not valid yet",
    isSelfExplanatory: true,
    cause:
      'The certificate is outside its validity period, or the clock of this firewall is wrong.',
    remedy: renew,
    isConnection: true,
  },
  'member-refused': {
    severity: 'error',
    title: 'The handshake with a member fails',
    isSelfExplanatory: true,
    cause:
      'The two nodes differ in peers.tls, node.id, vrrp.groups or version, a data directory was emptied or recovered, or this node is not a member.',
    remedy: `Correct the setting that the message names. If a firewall was removed, has lost its data, or has data from before a recovery, ${rejoin}.`,
    isConnection: true,
  },
  'non-member-refused': {
    severity: 'warning',
    title: 'A node that is not a member tries to connect',
    cause:
      "It has the cluster's name and credentials, but it was removed or has not been added. It is refused.",
    remedy:
      'Stop raftwalld on that host, or add it as a member. Only a host that is out of your control calls for a new CA.',
    isShared: true,
  },
  'two-voters': {
    severity: 'warning',
    title: 'The cluster has two voters',
    isSelfExplanatory: true,
    cause:
      'While one voter is down, the other stores nothing, and members and tokens cannot change. A reboot then loses the newer sessions, or all after kernel.restoreWithinSeconds.',
    remedy: `${pairFailover} A witness also lets a lone firewall store its sessions, and decides between two MASTERs.`,
    isAdvice: true,
  },
} as const satisfies Record<string, ProblemKind>;

const failover = {
  'no-active-node': {
    severity: 'error',
    title: 'No node is active',
    isSelfExplanatory: true,
    cause:
      'No firewall with a running raftwalld is VRRP MASTER, so no flow is replicated. A MASTER whose raftwalld is down or cut off keeps the VIPs, because only it has the newest flows.',
    remedy:
      'Start keepalived and raftwalld on the firewall that has the VIPs, or should have them, and check its member link.',
    alert: 'RaftwallNoActiveNode',
    needsQuorum: true,
    follows: [
      { codes: ['connection'], scope: 'other-firewall' },
      { codes: ['blocker'], scope: 'every-firewall' },
    ],
  },
  'no-standby': {
    severity: 'error',
    title: 'No standby can take over',
    isSelfExplanatory: true,
    cause:
      'Every other firewall is unreachable, not ready, or without a working keepalived. Or a takeover needs a quorum, and none would remain.',
    remedy: `Fix the problems of the other members. ${pairFailover}`,
    needsQuorum: true,
    follows: [
      { codes: ['connection', 'blocker', ...unready], scope: 'other-firewall' },
      { codes: ['connection'], scope: 'any' },
    ],
  },
  'not-ready': {
    severity: 'error',
    title: 'This node is not ready',
    isSelfExplanatory: true,
    cause: 'A failover to this firewall could lose sessions, so raftwall prefers another one.',
    remedy:
      'Fix the reason in the message. If the node is only starting or catching up, wait with `raftwall status --wait-ready 60`.',
    alert: 'RaftwallNotReady',
    needsQuorum: true,
    follows: readinessCauses,
  },
  'member-not-ready': {
    severity: 'warning',
    title: 'Another member is not ready',
    isSelfExplanatory: true,
    cause: 'A failover to that firewall could lose sessions, so keepalived prefers another one.',
    remedy: 'Fix the reason in the message. `raftwall doctor` on that firewall has the details.',
    alert: 'RaftwallNotReady',
    needsQuorum: true,
    follows: readinessCauses,
  },
  'split-brain': {
    severity: 'error',
    title: 'Split brain',
    isSelfExplanatory: true,
    cause:
      'VRRP advertisements are blocked between the firewalls. Only the flows of the active node are replicated.',
    remedy:
      'Accept IP protocol 112 on the VRRP interfaces, and check that the switches pass multicast to 224.0.0.18 and ff02::12.',
    risksSessions: true,
    alert: 'RaftwallSplitVip',
    follows: [{ codes: ['keepalived-hung'], scope: 'named-member' }],
  },
  'keepalived-stopped': {
    severity: 'error',
    title: 'keepalived is not running',
    isSelfExplanatory: true,
    cause:
      'No process on that firewall has a VRRP socket. keepalived is stopped, has crashed, or has no usable vrrp_instance.',
    remedy: 'Run `systemctl start keepalived` there, and read `journalctl -u keepalived`.',
    isShared: true,
    blocksTakeover: true,
  },
  'keepalived-hung': {
    severity: 'error',
    title: 'keepalived hangs',
    isSelfExplanatory: true,
    cause:
      'Its process is stopped by a signal, is blocked, or gets no CPU time. It can neither take nor give up the VIPs.',
    remedy: 'Run `systemctl restart keepalived` there, and read `journalctl -u keepalived`.',
    isShared: true,
    blocksTakeover: true,
  },
  'vrrp-fault': {
    severity: 'error',
    title: 'VRRP is in state FAULT',
    isSelfExplanatory: true,
    cause: 'An interface of the VRRP instance is down, or something that it tracks has failed.',
    remedy: 'Run `ip link` on that firewall, and read `journalctl -u keepalived`.',
    isShared: true,
    blocksTakeover: true,
  },
  'router-unreachable': {
    severity: 'error',
    title: 'A firewall has no route to a router',
    isSelfExplanatory: true,
    cause:
      'The link or the BGP session to that router is down, or the routing daemon is not running. The firewall attracts no traffic on either side.',
    remedy:
      'Check the link, the routing daemon and its sessions on that firewall, and routing.routers.',
    isShared: true,
    blocksTakeover: true,
  },
  'route-signal-failed': {
    severity: 'error',
    title: 'raftwalld cannot signal to the routing daemon',
    cause:
      'It cannot set the addresses of the interface raftwall0, so the routers do not follow the state of this firewall.',
    remedy: 'Fix the error in the message. raftwalld keeps trying.',
    isShared: true,
    blocksTakeover: true,
  },
  'failover-hook-failed': {
    severity: 'error',
    title: 'The failover hook has failed',
    isSelfExplanatory: true,
    cause:
      'The program in failover.hook returned an error or timed out, so the traffic may not follow the active node.',
    remedy:
      'Fix the error in the message. The hook runs as the user of raftwalld, which repeats it every 2 s.',
    isShared: true,
    blocksTakeover: true,
    risksSessions: true,
  },
  'failover-hook-pending': {
    severity: 'warning',
    title: 'The failover hook is moving the traffic',
    isSelfExplanatory: true,
    cause:
      'The hook of the active node is running, or waits for an older call on another firewall. The traffic may still be on that firewall.',
    remedy: 'Wait before you switch a firewall off. Each call ends within failover.timeoutMs.',
    isShared: true,
    isUnlogged: true,
    risksSessions: true,
  },
  'vips-misplaced': {
    severity: 'error',
    title: 'The VIPs are on no firewall, or on several',
    cause: 'The failover manager is moving them, has stopped them, or has a split brain.',
    remedy: 'Check the failover manager, and that cluster.virtualAddresses lists its addresses.',
    risksSessions: true,
    follows: [{ codes: ['connection'], scope: 'other-firewall', when: /^No reachable/ }],
  },
  'fifo-unused': {
    severity: 'warning',
    title: 'keepalived does not write to the notify FIFO',
    isSelfExplanatory: true,
    cause:
      'vrrp_notify_fifo in keepalived.conf is missing, has another path than vrrp.fifo, or names the wrong user. raftwalld follows the VIPs instead, and cannot see the state FAULT.',
    remedy: 'Run `raftwall keepalived-update` on that firewall.',
    isShared: true,
  },
  'track-file-unused': {
    severity: 'error',
    title: 'keepalived does not use the track file or its liveness script',
    isSelfExplanatory: true,
    cause:
      'keepalived.conf does not track the file, keepalived was not reloaded, or it has disabled the script and logged the reason. keepalived 2.3 disables the script of raftwall 0.3.0 and earlier. It can then give the VIPs to a firewall that is not ready.',
    remedy: 'Run `raftwall keepalived-update` on that firewall.',
    isShared: true,
    risksSessions: true,
  },
  'keepalived-outdated': {
    severity: 'warning',
    title: 'keepalived.conf needs an update',
    cause:
      'raftwalld cannot read the file, or the file lacks lines that rank the firewalls by their flows. After several faults, the VIPs can be on the wrong firewall.',
    remedy: 'Run `raftwall keepalived-update` on that firewall.',
    isShared: true,
  },
  'vrrp-priorities': {
    severity: 'warning',
    title: 'VRRP priorities outweigh readiness',
    isSelfExplanatory: true,
    cause:
      'The weight of the track file must be equal on all firewalls, and greater than any difference between their priorities. Otherwise a firewall that lacks flows can take the VIPs.',
    remedy: 'Run `raftwall keepalived-update` on each firewall, the MASTER first.',
  },
  'track-file-unwritable': {
    severity: 'error',
    title: 'The track file cannot be written',
    isSelfExplanatory: true,
    cause: 'Its disk is full or read-only, or raftwalld has no permission for its directory.',
    remedy: 'Free some space, or give the directory to the user of raftwalld.',
    isShared: true,
    risksSessions: true,
    follows: [{ ...failedDisk, when: /ENOSPC|EROFS|EIO/ }],
  },
} as const satisfies Record<string, ProblemKind>;

const flows = {
  'proof-failed': {
    severity: 'error',
    title: 'There is no proof that a standby has the flows',
    isSelfExplanatory: true,
    cause:
      "Every two seconds, a sample of flows must be in each standby's kernel within a second. The message names the step that failed.",
    remedy:
      'Check the MTU and packet loss of the member link, and the CPU load and disks of both firewalls. Stop other programs that change the conntrack table. If the problem stays, restart raftwalld on the firewall whose step failed.',
    needsQuorum: true,
    risksSessions: true,
    follows: [
      { codes: ['kernel-events-off'], scope: 'named-member', when: /conntrack events/ },
      { codes: ['kernel-nearly-full'], scope: 'named-member', when: /refuses new entries/ },
      { codes: ['conntrackd-running'], scope: 'same-member', when: /another program/ },
    ],
  },
  'proof-unsupported': {
    severity: 'warning',
    title: 'An older release cannot prove replication',
    isSelfExplanatory: true,
    cause: 'Flows are replicated as before, but releases before 0.3.0 do not check the kernels.',
    remedy: 'Upgrade all firewalls.',
    needsQuorum: true,
  },
  'flows-not-replicated': {
    severity: 'warning',
    title: 'Some flows are not replicated',
    cause: 'The replication filter excludes them, or they depend on an address of one firewall.',
    remedy: '`raftwall doctor` gives an example and the remedy for each class of flows.',
    isUnlogged: true,
    alert: 'RaftwallCoverageLow',
  },
  'table-nearly-full': {
    severity: 'warning',
    title: 'The replicated table is nearly full',
    isSelfExplanatory: true,
    cause: 'The table is above 85 % of its limit. At the limit, new flows are not replicated.',
    remedy: 'Raise the limit with `raftwall flows limit COUNT`, or narrow capture.filter.',
    alert: 'RaftwallTableNearlyFull',
  },
  'table-full': {
    severity: 'error',
    title: 'The replicated table is full',
    cause: 'New flows are not replicated, so a failover loses them.',
    remedy: 'Raise the limit with `raftwall flows limit COUNT`, or narrow capture.filter.',
    isUnlogged: true,
    alert: 'RaftwallTableFull',
    risksSessions: true,
  },
  'tables-differ': {
    severity: 'error',
    title: 'The tables of two members differ',
    isSelfExplanatory: true,
    cause: 'This is a bug in raftwall, or faulty memory.',
    remedy:
      'Save the output of `raftwall verify` for a bug report. Then run `raftwall verify --repair`.',
    isShared: true,
    alert: 'RaftwallTablesDiffer',
    risksSessions: true,
  },
  'asymmetric-traffic': {
    severity: 'error',
    title: 'Traffic is asymmetric',
    isSelfExplanatory: true,
    cause:
      'The routes lead the two directions of a flow through different firewalls. The second one lacks the flow and drops its replies, so new sessions do not open.',
    remedy: `${allowAsymmetry} Or route both directions through one firewall; this problem then ends after 5 minutes.`,
    isShared: true,
    alert: 'RaftwallAsymmetricTraffic',
  },
  'asymmetric-ungrouped': {
    severity: 'error',
    title: 'Traffic between two MASTERs is in no traffic group',
    cause:
      'Its two networks have their gateways on different firewalls, and no select in vrrp.groups has them. The second firewall lacks the flow and drops its replies, so new sessions do not open.',
    remedy:
      'In raftwall.yaml of every member, add each network to select.prefixes of the group with its gateway. On the firewalls, also set `replication.asymmetric: true`. Then run `systemctl stop raftwalld` on all members, and `systemctl start raftwalld` on all.',
    isShared: true,
    risksSessions: true,
  },
  'asymmetric-connections': {
    severity: 'warning',
    title: 'Established connections take asymmetric paths',
    cause:
      'Their other direction passes another firewall, or none. They go on, but new sessions on this path would not open.',
    remedy: `${allowAsymmetry} Or route both directions through one firewall.`,
    isShared: true,
    alert: 'RaftwallAsymmetricTraffic',
  },
  'asymmetric-mismatch': {
    severity: 'error',
    title: 'The firewalls differ in replication.asymmetric',
    cause:
      'A firewall without the key, or with release 0.1.0, neither fetches flows nor answers the others. Sessions on asymmetric paths are delayed or do not open.',
    remedy: 'Set the same value on every firewall, and restart raftwalld on one at a time.',
    risksSessions: true,
  },
  'sync-rules-missing': {
    severity: 'error',
    title: 'The rules that hold packets are not installed',
    isSelfExplanatory: true,
    cause:
      'raftwalld cannot install or renew the nftables table inet raftwall. New flows in mode sync are replicated as in mode async, and sessions on asymmetric paths do not open.',
    remedy: 'Fix the error in the message. raftwalld tries again every 5 seconds.',
    isShared: true,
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
      { codes: ['no-quorum'], scope: 'any', when: /\(no-quorum\)/ },
      { codes: ['table-full'], scope: 'any', when: /\(table-full\)/ },
      { codes: ['sync-rules-missing'], scope: 'same-member', when: /\(not-held\)/ },
    ],
  },
} as const satisfies Record<string, ProblemKind>;

const files = {
  'config-changed': {
    severity: 'warning',
    title: 'The configuration file has changed',
    isSelfExplanatory: true,
    cause: 'raftwalld still runs with the earlier settings.',
    remedy:
      'Check the file with `raftwalld --check`, then run `systemctl reload raftwalld`. If this warning stays, the remaining keys need a restart.',
    isShared: true,
  },
  'certificate-expiring': {
    severity: 'warning',
    title: 'A certificate expires within 30 days',
    cause:
      'It has not been renewed. Certificates that were issued together expire together, on all members.',
    remedy: renew,
    isShared: true,
    alert: 'RaftwallCertificateExpires',
  },
  'certificate-expired': {
    severity: 'error',
    title: 'A certificate of this node is expired or not valid yet',
    cause: 'Open connections continue, but new ones are refused.',
    remedy: renew,
    isShared: true,
    alert: 'RaftwallCertificateExpires',
  },
} as const satisfies Record<string, ProblemKind>;

/** The codes are public: they are never renamed or reused. */
export type HealthCode = keyof (typeof members &
  typeof failover &
  typeof differenceKinds &
  typeof flows &
  typeof files &
  typeof steeringKinds &
  typeof sharedStateKinds &
  typeof harmKinds &
  typeof hostKinds);

export const problemKinds: Readonly<Record<HealthCode, ProblemKind>> = {
  ...members,
  ...failover,
  ...differenceKinds,
  ...flows,
  ...files,
  ...steeringKinds,
  ...sharedStateKinds,
  ...harmKinds,
  ...hostKinds,
};

/** A member of a newer release may report a code that this one lacks. */
export function kindOf(code: string): ProblemKind | undefined {
  return Object.hasOwn(problemKinds, code) ? problemKinds[code as HealthCode] : undefined;
}

/** @param member The member that has the problem; null for the cluster. */
export function problem(code: HealthCode, member: string | null, message: string): Problem {
  const { severity, cause, remedy, remedies = {} } = problemKinds[code];
  const reasons = /\(([^()]+)\)\.$/.exec(message)?.[1]?.split(', ');
  const fitting = Object.entries(remedies).flatMap(([reason, it]) =>
    reasons?.includes(reason) ? it : [],
  );
  return { code, severity, member, message, cause, remedy: fitting.join(' ') || remedy };
}
