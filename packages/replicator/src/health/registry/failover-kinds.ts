import type { NotReadyReason } from '../../cluster/role/not-ready.ts';
import { momentMs, type ProblemKind } from './problem-kind.ts';
import { deadInterface, failedDisk, readinessCauses, unready } from './shared-causes.ts';
import { pairFailover } from './shared-remedies.ts';

const becomeReady =
  'If the node is starting or catching up, wait with `raftwall status --wait-ready 60` there. Otherwise the message names the fault. Load the rules if they are missing. Turn forwarding on if it is off. Raise nf_conntrack_max if the kernel is full. Repair a failed disk, interface or route.';
const loadRules = {
  remedy:
    "Load the firewall's rules there, with `nft -f` or `iptables-restore`. With `rules.managed`, run `raftwall rules apply`.",
};
/** Every standby passes through these after a failover. */
const passing = {
  showAfterMs: 2_400,
  remedy:
    'Wait with `raftwall status --wait-ready 60` on that firewall. If that fails, check the member link, and the CPU load and disks of the firewalls.',
};
const readinessReasons: Readonly<Record<NotReadyReason, Partial<ProblemKind>>> = {
  'catching-up': passing,
  unconfirmed: passing,
  // A difference takes up to 5 s to count.
  'path-pending': { ...passing, showAfterMs: 6_400 },
  path: {
    remedy:
      'Repair the interface or the route that the message names. The firewall then becomes ready by itself.',
  },
  'path-flapping': {
    remedy:
      'Find the interface in the log of that firewall, and check its cable and its switch port.',
  },
  'move-failed': {
    remedy:
      'Repair what the message names. Then run `raftwall drill` on the MASTER, which tests that firewall again.',
  },
  'no-quorum': passing,
  'no-active-node': {
    remedy: 'Start keepalived and raftwalld on the firewall that should have the VIPs.',
  },
  'split-brain': { remedy: 'Accept IP protocol 112 on the VRRP interfaces of all firewalls.' },
  storage: {
    showAfterMs: 0,
    remedy: 'Free some space in node.dataDir or repair its disk, and restart raftwalld there.',
  },
  drained: { remedy: 'Run `raftwall undrain` on that firewall when the work is done.' },
  'join-check': {
    remedy:
      'Give that firewall the rules, VIPs and settings of the active one. It then becomes ready by itself.',
  },
  trial: { remedy: 'Run `raftwall trial accept` on that firewall.' },
  'no-rules': { remedy: 'Repair what the problem rules-not-loaded names.' },
  'no-tracking': loadRules,
  'no-nat': loadRules,
  'no-forwarding': {
    remedy: 'Turn forwarding on there with `sysctl -w`, and put that into /etc/sysctl.d.',
  },
  'no-capacity': {
    remedy: 'Raise nf_conntrack_max on that firewall, and kernel.maxEntries if you have set it.',
  },
  proof: {
    remedy:
      'Stop other programs that change the conntrack table there, check that nf_conntrack_events is 1, and read `dmesg`. The firewall becomes ready when its proof passes.',
  },
  'shared-state': {
    remedy:
      "Wait until it has loaded the cluster's settings, rules and sets. Each replicated set must be declared there as on the active firewall.",
  },
};

export const failoverKinds = {
  'no-active-node': {
    severity: 'error',
    title: 'No node is active',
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
    showAfterMs: momentMs,
    risksSessions: true,
  },
  'no-standby': {
    alert: 'RaftwallNoStandby',
    severity: 'error',
    title: 'No standby can take over',
    cause:
      'Every other firewall is unreachable, not ready, or without a working keepalived. In the VRRP mode strict, and without VRRP, a takeover also needs a majority of the members to remain after the active node fails.',
    remedy: `Make another firewall ready: start its raftwalld and keepalived, repair its rules or paths, or end its drain. ${pairFailover}`,
    needsQuorum: true,
    follows: [
      { codes: ['connection', 'blocker', ...unready], scope: 'other-firewall' },
      { codes: ['connection'], scope: 'any' },
    ],
    showAfterMs: momentMs,
    risksSessions: true,
    check: 'coverage.standby',
  },
  'not-ready': {
    severity: 'error',
    title: 'This node is not ready',
    cause: 'A failover to this firewall could lose sessions, so raftwall prefers another one.',
    remedy: becomeReady,
    alert: 'RaftwallNotReady',
    needsQuorum: true,
    follows: readinessCauses,
    showAfterMs: momentMs,
    reasons: {
      ...readinessReasons,
      // Single interfaces may forward all the same.
      'forwarding-sysctl': { severity: 'warning', localCheck: 'kernel.forwarding' },
      'no-tracking-rule': { localCheck: 'ruleset.tracking' },
    },
    risksSessions: false,
    check: 'daemon.ready',
  },
  'member-not-ready': {
    severity: 'warning',
    title: 'Another member is not ready',
    cause: 'A failover to that firewall could lose sessions, so keepalived prefers another one.',
    remedy: becomeReady,
    alert: 'RaftwallNotReady',
    needsQuorum: true,
    follows: readinessCauses,
    showAfterMs: momentMs,
    reasons: readinessReasons,
    risksSessions: false,
    check: 'cluster.members',
  },
  'split-brain': {
    severity: 'error',
    title: 'Split brain',
    cause:
      'VRRP advertisements are blocked between the firewalls. Only one MASTER is the active node. The other sends its new flows there, if the member link works.',
    remedy:
      'Accept IP protocol 112 on the VRRP interfaces, and check that the switches pass multicast to 224.0.0.18 and ff02::12.',
    risksSessions: true,
    alert: 'RaftwallSplitVip',
    follows: [{ codes: ['keepalived-hung'], scope: 'named-member' }, deadInterface],
    showAfterMs: momentMs,
    // Of three firewalls, the fenced MASTER yields to the standby that it still hears. For a moment that looks like a failover.
    keepMs: 1_400,
    check: 'daemon.split-vip',
  },
  'keepalived-stopped': {
    severity: 'error',
    title: 'keepalived is not running',
    cause:
      'No process on that firewall has a VRRP socket. keepalived is stopped, has crashed, or has no usable vrrp_instance.',
    remedy: 'Run `systemctl start keepalived` there, and read `journalctl -u keepalived`.',
    isShared: true,
    blocksTakeover: true,
    showAfterMs: momentMs,
    risksSessions: false,
  },
  'keepalived-hung': {
    severity: 'error',
    title: 'keepalived hangs',
    cause:
      'Its process is stopped by a signal, is blocked, or gets no CPU time. It can neither take nor give up the VIPs.',
    remedy: 'Run `systemctl restart keepalived` there, and read `journalctl -u keepalived`.',
    isShared: true,
    blocksTakeover: true,
    showAfterMs: momentMs,
    risksSessions: false,
  },
  'vrrp-fault': {
    severity: 'error',
    title: 'VRRP is in state FAULT',
    cause: 'An interface of the VRRP instance is down, or something that it tracks has failed.',
    remedy:
      'Read `journalctl -u keepalived` on that firewall. It names the interface or the script that has failed. Bring that interface up, or fix what the script checks.',
    isShared: true,
    blocksTakeover: true,
    showAfterMs: momentMs,
    risksSessions: false,
  },
  'router-unreachable': {
    severity: 'error',
    title: 'A firewall has no route to a router',
    cause:
      'The link or the BGP session to that router is down, or the routing daemon is not running. The routers on both sides then prefer the other firewalls.',
    remedy:
      'Check the link, the routing daemon and its BGP sessions on that firewall. Check that routing.routers has the right addresses.',
    isShared: true,
    blocksTakeover: true,
    showAfterMs: momentMs,
    risksSessions: false,
  },
  'route-signal-failed': {
    severity: 'error',
    title: 'raftwalld cannot signal to the routing daemon',
    cause:
      'It cannot set the addresses of the interface raftwall0, so the routers do not follow the state of this firewall.',
    remedy:
      'Check with `ip address show raftwall0` that no other program manages the interface, and that raftwalld has CAP_NET_ADMIN. raftwalld tries again by itself.',
    isShared: true,
    blocksTakeover: true,
    risksSessions: false,
  },
  'failover-hook-failed': {
    severity: 'error',
    title: 'The failover hook has failed',
    cause:
      'The program in failover.hook returned an error or timed out, so the traffic may not follow the active node.',
    remedy:
      'Check that the user of raftwalld can run the program, and that the program exits with 0 within failover.timeoutMs. raftwalld runs the program again every 2 s.',
    isShared: true,
    blocksTakeover: true,
    risksSessions: true,
  },
  'failover-hook-pending': {
    severity: 'warning',
    title: 'The failover hook is moving the traffic',
    cause:
      'The hook of the active node is running, or waits until the hook of another firewall has finished. The traffic may still be on that other firewall.',
    remedy: 'Wait before you switch a firewall off. Each call ends within failover.timeoutMs.',
    isShared: true,
    isUnlogged: true,
    risksSessions: true,
  },
  'vips-misplaced': {
    severity: 'error',
    title: 'The VIPs are on no firewall, or on several',
    cause: 'The failover manager is moving them, has stopped them, or has a split brain.',
    remedy:
      'Use the failover manager, such as Pacemaker, to start the VIPs on exactly one firewall. Check that cluster.virtualAddresses lists the addresses that the manager moves.',
    risksSessions: true,
    follows: [{ codes: ['connection'], scope: 'other-firewall', effectReasons: ['none'] }],
    showAfterMs: momentMs,
  },
  'fifo-unused': {
    severity: 'warning',
    title: 'keepalived does not write to the notify FIFO',
    cause:
      'vrrp_notify_fifo in keepalived.conf is missing, has another path than vrrp.fifo, or names the wrong user. raftwalld then infers the VRRP state from the VIPs on the interfaces, and cannot detect the state FAULT.',
    remedy: 'Run `raftwall keepalived-update` on that firewall.',
    isShared: true,
    showAfterMs: momentMs,
    risksSessions: false,
    localCheck: 'keepalived.fifo',
  },
  'track-file-unused': {
    severity: 'error',
    title: 'keepalived does not use the track file or its liveness script',
    cause:
      'keepalived can give the VIPs to a firewall that is not ready, because only the track file and its script report readiness. Their lines are missing in keepalived.conf, keepalived was not reloaded, or its log shows that it has disabled the script.',
    remedy: 'Run `raftwall keepalived-update` on that firewall.',
    isShared: true,
    risksSessions: true,
    showAfterMs: momentMs,
    localCheck: 'keepalived.track-file',
  },
  'keepalived-outdated': {
    severity: 'warning',
    title: 'keepalived.conf needs an update',
    cause:
      'raftwalld cannot read the file, or the file lacks the lines that make keepalived prefer the firewall with the newest flows. After several faults, the VIPs can be on the wrong firewall.',
    remedy: 'Run `raftwall keepalived-update` on that firewall.',
    isShared: true,
    showAfterMs: momentMs,
    risksSessions: false,
    localCheck: 'keepalived.liveness',
  },
  'keepalived-not-reloaded': {
    severity: 'error',
    title: 'keepalived has not loaded an edit of keepalived.conf',
    cause:
      'keepalived still runs the earlier configuration. A new VIP is missing while that firewall is MASTER, and its sessions fail. An edit that leaves the VIPs alone is only advice.',
    remedy:
      'Run `systemctl reload keepalived` on that firewall. If the firewalls must agree on the edited setting, as on the router id or on the VIPs in VRRP version 2, reload it on all of them at the same time.',
    isShared: true,
    risksSessions: true,
    reasons: {
      settings: {
        severity: 'warning',
        cause:
          'keepalived still runs the earlier configuration, and raftwalld assumes the new one.',
        risksSessions: false,
        isAdvice: true,
      },
    },
  },
  'vrrp-priorities': {
    severity: 'warning',
    title: 'VRRP priorities outweigh readiness',
    cause:
      'The weight of the track file must be equal on all firewalls, and greater than any difference between their priorities. Otherwise a firewall that lacks flows can take the VIPs.',
    remedy: 'Run `raftwall keepalived-update` on each firewall, the MASTER first.',
    showAfterMs: momentMs,
    risksSessions: false,
  },
  'track-file-unwritable': {
    severity: 'error',
    title: 'The track file cannot be written',
    cause: 'Its disk is full or read-only, or raftwalld has no permission for its directory.',
    remedy: 'Free some space, or make the user of raftwalld the owner of the directory.',
    isShared: true,
    risksSessions: true,
    follows: [{ ...failedDisk, effectReasons: ['ENOSPC', 'EROFS', 'EIO'] }],
  },
} as const satisfies Record<string, ProblemKind>;
