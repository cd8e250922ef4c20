import type { ProblemKind } from './problem-kind.ts';

const advice = { severity: 'warning', isShared: true, isAdvice: true } as const;
const error = { severity: 'error', isShared: true } as const;

/** Reasons that are named after their checks: `area.reason`. */
function checksOf(area: string, reasons: readonly string[]): Record<string, Partial<ProblemKind>> {
  return Object.fromEntries(reasons.map((it) => [it, { localCheck: `${area}.${it}` }]));
}

/** The findings of the checks of one machine, and the other findings of `doctor`. */
export const hostKinds = {
  'kernel-events-off': {
    ...error,
    title: 'Conntrack events are turned off',
    cause: 'New flows on that firewall emit no events, so only a resync replicates them.',
    remedy:
      'Run `sysctl -w net.netfilter.nf_conntrack_events=1` there, and put it into /etc/sysctl.d.',
    risksSessions: true,
    localCheck: 'kernel.events',
  },
  'events-suppressed': {
    severity: 'warning',
    isShared: true,
    title: 'A rule suppresses conntrack events',
    cause:
      'The flows that match the rule emit no event when they are established, so only a resync replicates them.',
    remedy:
      'Add reply and assured to the events that this rule allows. If the rule was meant to keep flows from being replicated, use the replication mode none.',
    risksSessions: true,
    localCheck: 'ruleset.events',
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
    localCheck: 'ruleset.queue',
  },
  'kernel-nearly-full': {
    ...error,
    title: 'A conntrack table is nearly full',
    cause:
      'It is above 90 % of its limit. A standby is then not ready. It adds only ASSURED flows to its kernel, and none from 97 %. At the limit, the active firewall refuses new connections.',
    remedy: 'Raise nf_conntrack_max on all firewalls, and kernel.maxEntries if you have set it.',
    risksSessions: false,
    localCheck: 'kernel.room',
  },
  'keepalived-misconfigured': {
    ...error,
    title: 'keepalived.conf has an error, or does not fit raftwall.yaml',
    cause:
      'An instance, a sync group, a user, nopreempt or advert_int is wrong. The VIPs may then stay on a firewall that is not ready.',
    remedy:
      'Correct the line of keepalived.conf that the message names, test the file with `keepalived --config-test`, and reload keepalived.',
    risksSessions: false,
    reasons: checksOf('keepalived', [
      'advert-interval',
      'fifo-user',
      'instance',
      'liveness',
      'preempt',
      'script-user',
      'sync-group',
      'syntax',
      'virtual-addresses',
    ]),
  },
  'conntrackd-running': {
    ...error,
    title: 'conntrackd replicates flows too',
    cause:
      "conntrackd and raftwalld write each other's flows back, which breaks sessions. At a move, conntrackd's notify script can also flush the conntrack table.",
    remedy:
      'To replace conntrackd, run `raftwall retire-conntrackd` on each firewall. To keep conntrackd, set kernel.apply to false.',
    risksSessions: true,
    reasons: {
      notify: {
        cause:
          'At a move, that notify script can flush the conntrack table, or write outdated flows to it.',
        remedy: 'Run `raftwall retire-conntrackd` on that firewall.',
      },
    },
    localCheck: 'conntrackd.running',
  },
  'ipvs-not-synced': {
    severity: 'warning',
    isShared: true,
    title: 'IPVS connections are not synchronized',
    cause:
      'IPVS has its own connection table, which raftwall does not replicate. A failover loses the balanced connections.',
    remedy:
      'Put `lvs_sync_daemon INTERFACE` into global_defs of keepalived.conf on all firewalls. Use the interface of the member link, and accept 8848/udp on it.',
    risksSessions: true,
    localCheck: 'kernel.ipvs',
  },
  'conntrackd-not-retired': {
    ...advice,
    title: 'conntrackd still runs after a migration',
    cause:
      'At a failover, its notify scripts can write outdated flows to the kernel, or flush the conntrack table.',
    remedy: 'When a second firewall is ready, run `raftwall retire-conntrackd`.',
    risksSessions: false,
    localCheck: 'conntrackd.running',
  },
  'kernel-settings': {
    ...advice,
    title: 'A conntrack sysctl differs from the recommended value',
    cause: 'With this value, a failover can lose or reset connections.',
    remedy:
      'Use 1 for nf_conntrack_events and 0 for nf_conntrack_tcp_loose, also in /etc/sysctl.d. Use 1 for nf_conntrack_tcp_be_liberal, unless kernel.tcpWindowTracking is strict.',
    risksSessions: false,
    reasons: checksOf('kernel', ['events', 'tcp-be-liberal', 'tcp-loose']),
  },
  'kernel-sizing': {
    ...advice,
    title: 'A kernel table or buffer is small',
    cause: 'nf_conntrack_max, nf_conntrack_buckets or the event buffer may not suffice under load.',
    remedy:
      'Raise nf_conntrack_max to kernel.maxEntries, if that key is set. Raise nf_conntrack_buckets to a quarter of nf_conntrack_max. Leave kernel.eventBufferBytes at its default. If raftwalld runs in a container, raise net.core.rmem_max on the host to kernel.eventBufferBytes.',
    risksSessions: false,
    reasons: checksOf('kernel', ['buckets', 'event-buffer', 'room']),
  },
  'keepalived-settings': {
    ...advice,
    title: 'A setting in keepalived.conf can disturb a failover',
    cause:
      'Timers, priorities, preemption, the initial state, sync groups or users differ from the recommended ones.',
    remedy:
      'Change the setting that the message names on all firewalls, and reload keepalived. /usr/share/doc/raftwall/examples/keepalived has the recommended file for each vrrp.mode.',
    risksSessions: false,
    reasons: {
      ...checksOf('keepalived', [
        'advert-interval',
        'fifo-user',
        'gratuitous-arp',
        'liveness',
        'preempt',
        'priority',
        'realtime',
        'state',
        'sync-group',
        'syntax',
        'timers',
      ]),
      'unusual-priority': { localCheck: 'keepalived.priority' },
    },
  },
  'vip-not-moved': {
    ...advice,
    title: 'keepalived does not move a listed VIP',
    cause: 'The address is in cluster.virtualAddresses, but not in keepalived.conf.',
    remedy:
      'Add the address to keepalived.conf. If all firewalls have that address permanently, remove it from cluster.virtualAddresses instead.',
    risksSessions: false,
    localCheck: 'keepalived.virtual-addresses',
  },
  'selinux-label': {
    ...advice,
    title: 'The FIFO or a track file has the wrong SELinux type',
    cause:
      'While SELinux is enforcing, keepalived cannot use that file, unless your own policy allows that.',
    remedy:
      'Keep the FIFO and the track files in /var/lib/raftwall/keepalived, load the SELinux module raftwall.cil, and relabel the directory. install.md in the manual has the two commands.',
    risksSessions: false,
    localCheck: 'keepalived.selinux',
  },
  'state-not-replicated': {
    ...advice,
    title: 'The firewall keeps state that a failover loses',
    cause:
      'The firewall uses a feature that keeps its own state, such as a quota, a flowtable, a local proxy or IPVS. raftwall does not replicate that state. The message names the feature. Connections to a local proxy break at a failover. Those in a software flowtable survive, and are offloaded again.',
    remedy:
      'Keep flows that must survive out of rules that need this state to pass them, and turn on the sync daemon for IPVS. Expect quotas and flowtables to start empty after a failover.',
    risksSessions: false,
    reasons: {
      ...checksOf('ruleset', [
        'connbytes',
        'flowtable',
        'pptp',
        'proxy',
        'quota',
        'recent',
        'secmark',
        'timeout-policy',
      ]),
      ipvs: { localCheck: 'keepalived.ipvs' },
    },
  },
  'nat-not-replicated': {
    ...advice,
    title: 'A NAT rule can create flows that a failover loses',
    cause:
      'It masquerades, uses an address of only one firewall, or uses an address that capture.filter ignores.',
    remedy: 'Use NAT to a VIP that capture.filter does not ignore.',
    risksSessions: false,
    reasons: checksOf('ruleset', ['masquerade', 'nat-ignored', 'snat-own']),
  },
  'config-warning': {
    ...advice,
    title: 'raftwall.yaml has a risky setting',
    cause: 'The setting is valid, but weakens replication or security.',
    remedy:
      'Change the key that the message names, unless it is intended. `raftwalld --check` on that member prints the recommended setting.',
    risksSessions: false,
    localCheck: 'config.warning',
  },
  'config-invalid': {
    severity: 'error',
    title: 'A configuration file is unreadable or invalid',
    cause:
      'raftwall.yaml or keepalived.conf is missing, has errors, or is not readable for this user.',
    remedy:
      'Correct the line that the message names, and test the file with `raftwalld --check` or `keepalived --config-test`. Give other paths with --config and --keepalived.',
    isDoctorOnly: true,
    risksSessions: false,
    reasons: {
      raftwall: { localCheck: 'config.file' },
      keepalived: { localCheck: 'keepalived.file' },
    },
  },
  'kernel-unsupported': {
    severity: 'error',
    title: 'raftwalld cannot run on this kernel',
    cause: 'It is older than Linux 5.14, or the module nf_conntrack is not loaded.',
    remedy: 'Upgrade the kernel, or load the module.',
    isDoctorOnly: true,
    risksSessions: false,
    reasons: checksOf('kernel', ['conntrack', 'version']),
  },
  'daemon-unreachable': {
    severity: 'error',
    title: 'raftwalld does not answer',
    cause: 'It is not running, or has another socket.',
    remedy: 'Start raftwalld, or give its socket with --socket.',
    isDoctorOnly: true,
    risksSessions: false,
    localCheck: 'daemon.reachable',
  },
  'service-not-enabled': {
    severity: 'warning',
    title: 'A service runs now, but will not start at boot',
    cause:
      'Its systemd unit is disabled or masked, and no other unit starts it. After a reboot, the firewall lacks its rules, keepalived, its routing daemon, raftwalld or a guard unit.',
    remedy:
      'Run `systemctl enable NAME` for the service that the message names. If it is masked, run `systemctl unmask NAME` first.',
    isDoctorOnly: true,
    risksSessions: false,
    localCheck: 'services.boot',
    reasons: {
      rules: { cause: 'After a reboot, this firewall lacks the rules that the service loads.' },
      keepalived: { cause: 'After a reboot, this firewall cannot take the VIPs.' },
      routing: { cause: 'After a reboot, the routers send this firewall no traffic.' },
      raftwalld: { cause: 'After a reboot, this member gets no flows and does not vote.' },
      guard: { cause: 'Packets that arrive during a boot or a shutdown can break their sessions.' },
    },
  },
  'clock-wrong': {
    severity: 'warning',
    title: 'A clock is not synchronized',
    cause:
      'Times in the logs and the failover history may be wrong. After a reboot of all firewalls, a wrong clock can prevent the restore of sessions from disk.',
    remedy: 'Run an NTP client on every member.',
    isDoctorOnly: true,
    risksSessions: false,
    localCheck: 'kernel.clock',
  },
  'change-in-progress': {
    severity: 'warning',
    title: 'A planned change is in progress',
    cause: 'A start, stop, reload, join, leave, transfer, drain or trial step is not complete.',
    remedy:
      'Take no other firewall down until the change is complete, or until you have ended the drain.',
    isDoctorOnly: true,
    risksSessions: false,
    localCheck: 'cluster.planned',
  },
  'sessions-unprotected': {
    severity: 'warning',
    title: 'Sessions are not protected, and no problem explains that',
    cause: 'The cluster has only one firewall, or a check has no result yet.',
    remedy:
      'Add a second firewall if there is none. Otherwise keep all firewalls up until `raftwall status` shows that sessions would survive.',
    isDoctorOnly: true,
    risksSessions: true,
    localCheck: 'cluster.sessions',
  },
  'check-skipped': {
    severity: 'warning',
    title: 'A check could not be made',
    cause: 'It needs root, a missing program, a quorum or an active node.',
    remedy:
      'Become root, install nftables and util-linux, and start raftwalld on all members. Then repeat the command.',
    isDoctorOnly: true,
    risksSessions: false,
    reasons: {
      certificates: { localCheck: 'config.certificates' },
      conntrackd: { localCheck: 'conntrackd.running' },
      coverage: { localCheck: 'coverage.flows' },
      rules: { localCheck: 'ruleset.read' },
      survey: { localCheck: 'members.survey' },
      ...checksOf('keepalived', ['script-user', 'selinux']),
    },
  },
} as const satisfies Record<string, ProblemKind>;
