import type { ProblemKind } from './problem-kind.ts';
import { askDoctor } from './shared-remedies.ts';

const advice = { severity: 'warning', isShared: true, isAdvice: true } as const;
const error = { severity: 'error', isShared: true } as const;

/** The findings of the checks of one machine, and the other findings of `doctor`. */
export const hostKinds = {
  'kernel-events-off': {
    ...error,
    title: 'Conntrack events are turned off',
    isSelfExplanatory: true,
    cause: 'New flows on that firewall emit no events, so only a resync replicates them.',
    remedy:
      'Run `sysctl -w net.netfilter.nf_conntrack_events=1` there, and put it into /etc/sysctl.d.',
    risksSessions: true,
  },
  'events-suppressed': {
    severity: 'warning',
    isShared: true,
    title: 'A rule suppresses conntrack events',
    cause: 'Its flows emit no event when they are established, so only a resync replicates them.',
    remedy: askDoctor,
    risksSessions: true,
  },
  'foreign-queue': {
    severity: 'warning',
    isShared: true,
    title: 'Another program decides on forwarded packets',
    cause:
      'A rule passes them to a queue, as for an inline IPS. The state of that program is not replicated, so it may drop connections whose start it has not seen.',
    remedy:
      'For Suricata, set stream.midstream to true and restart it. If the program accepts such connections, list "program on queue NUMBER" in comparison.ignore on each firewall.',
    risksSessions: true,
  },
  'kernel-nearly-full': {
    ...error,
    title: 'A conntrack table is nearly full',
    cause:
      'It is above 90 % of its limit. A standby then adds no flows. At the limit, the active firewall refuses new connections.',
    remedy: 'Raise nf_conntrack_max and kernel.maxEntries on all firewalls.',
    risksSessions: false,
  },
  'keepalived-misconfigured': {
    ...error,
    title: 'keepalived.conf has an error, or does not fit raftwall.yaml',
    isSelfExplanatory: true,
    cause:
      'An instance, a sync group, a user, nopreempt or advert_int is wrong. The VIPs may not follow the readiness of the firewalls.',
    remedy: askDoctor,
    risksSessions: false,
  },
  'conntrackd-running': {
    ...error,
    title: 'conntrackd replicates flows too',
    isSelfExplanatory: true,
    cause: "conntrackd and raftwalld write each other's flows back, which breaks sessions.",
    remedy: askDoctor,
    risksSessions: true,
  },
  'ipvs-not-synced': {
    severity: 'warning',
    isShared: true,
    title: 'IPVS connections are not synchronized',
    isSelfExplanatory: true,
    cause:
      'IPVS has its own connection table, which raftwall does not replicate. A failover loses the balanced connections.',
    remedy: askDoctor,
    risksSessions: true,
  },
  'conntrackd-not-retired': {
    ...advice,
    title: 'conntrackd still runs after a migration',
    cause: 'Its notify scripts can commit a stale cache or flush the kernel at a failover.',
    remedy: askDoctor,
    risksSessions: false,
  },
  'kernel-settings': {
    ...advice,
    title: 'A conntrack sysctl differs from the recommended value',
    cause: 'With this value, a failover can lose or reset connections.',
    remedy: askDoctor,
    risksSessions: false,
  },
  'kernel-sizing': {
    ...advice,
    title: 'A kernel table or buffer is small',
    isSelfExplanatory: true,
    cause: 'nf_conntrack_max, nf_conntrack_buckets or the event buffer may not suffice under load.',
    remedy: askDoctor,
    risksSessions: false,
  },
  'keepalived-settings': {
    ...advice,
    title: 'A setting in keepalived.conf can disturb a failover',
    isSelfExplanatory: true,
    cause:
      'Timers, priorities, preemption, the initial state, sync groups or users differ from the recommended ones.',
    remedy: askDoctor,
    risksSessions: false,
  },
  'vip-not-moved': {
    ...advice,
    title: 'keepalived does not move a listed VIP',
    isSelfExplanatory: true,
    cause: 'The address is in cluster.virtualAddresses, but not in keepalived.conf.',
    remedy: 'Add it to keepalived.conf. If all firewalls have it, remove it from the list.',
    risksSessions: false,
  },
  'selinux-label': {
    ...advice,
    title: 'The FIFO or a track file has the wrong SELinux type',
    cause:
      'While SELinux is enforcing, keepalived cannot use it, unless your own policy allows that.',
    remedy: askDoctor,
    risksSessions: false,
  },
  'state-not-replicated': {
    ...advice,
    title: 'The firewall keeps state that a failover loses',
    isSelfExplanatory: true,
    cause:
      'Flowtables, timeout policies, local proxies, counters, quotas, address lists, security marks, PPTP and IPVS have state that is not replicated.',
    remedy: askDoctor,
    risksSessions: false,
  },
  'nat-not-replicated': {
    ...advice,
    title: 'A NAT rule can create flows that a failover loses',
    cause:
      'It masquerades, uses an address of only one firewall, or uses an address that capture.filter ignores.',
    remedy: 'Use NAT to a VIP that capture.filter does not ignore.',
    risksSessions: false,
  },
  'config-warning': {
    ...advice,
    title: 'raftwall.yaml has a risky setting',
    isSelfExplanatory: true,
    cause: 'The setting is valid, but weakens replication or security.',
    remedy: '`raftwalld --check` on that member explains it.',
    risksSessions: false,
  },
  'config-invalid': {
    severity: 'error',
    title: 'A configuration file is unreadable or invalid',
    isSelfExplanatory: true,
    cause:
      'raftwall.yaml or keepalived.conf is missing, has errors, or is not readable for this user.',
    remedy: 'Fix the error in the message. Give other paths with --config and --keepalived.',
    isDoctorOnly: true,
    risksSessions: false,
  },
  'kernel-unsupported': {
    severity: 'error',
    title: 'raftwalld cannot run on this kernel',
    cause: 'It is older than Linux 5.14, or the module nf_conntrack is not loaded.',
    remedy: 'Upgrade the kernel, or load the module.',
    isDoctorOnly: true,
    risksSessions: false,
  },
  'daemon-unreachable': {
    severity: 'error',
    title: 'raftwalld does not answer',
    cause: 'It is not running, or has another socket.',
    remedy: 'Start raftwalld, or give its socket with --socket.',
    isDoctorOnly: true,
    risksSessions: false,
  },
  'clock-wrong': {
    severity: 'warning',
    title: 'A clock is not synchronized',
    cause:
      'Replication does not depend on it, but times in the logs and the failover history may be wrong.',
    remedy: 'Run an NTP client on every member.',
    isDoctorOnly: true,
    risksSessions: false,
  },
  'check-skipped': {
    severity: 'warning',
    title: 'A check could not be made',
    cause: 'It needs root, a missing program, a quorum, an active node or a newer raftwalld.',
    remedy: 'Fix the reason in the message, and run `raftwall doctor` again as root.',
    isDoctorOnly: true,
    risksSessions: false,
  },
} as const satisfies Record<string, ProblemKind>;
