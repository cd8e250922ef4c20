/** The troubleshooting page has a section for each of these alerts. Every other alert links to the entry of its problem. */
export const alertResponses: Readonly<Record<string, string>> = {
  RaftwallFailover: `The traffic has moved from \`member\` to \`to\`, and no operator or failback began that. \`raftwall events --since 1h\` shows the cause, the outage, and whether the traffic flows again.
Then run \`raftwall status\`, because there may be no standby now. While this alert lasts, Alertmanager holds back \`RaftwallDown\` and the problems of the former MASTER.

| \`cause\` | check on the former MASTER |
|---|---|
| \`node-lost\` | its power and links, and [raftwalld](#raftwalldown) |
| \`keepalived-stopped\`, \`vrrp-fault\` | \`journalctl -u keepalived\` |
| \`not-ready\` | the reason in \`raftwall events\`, and [not-ready](#not-ready) |
| \`vrrp-priority\` | the scripts and interfaces that keepalived tracks, because its priority has dropped |
| \`split-brain\` | [whether VRRP is blocked](#both-firewalls-are-master) |
| \`leader-change\` | the [member link, the CPU and the disk](#raftwallleaderchanges) |`,
  RaftwallDown: `Prometheus cannot reach raftwalld on this member. This is the only alert for a dead standby, although a pair then has no quorum and no standby.
If this firewall [still has the VIPs](keepalived.md#which-firewall-has-the-vips), it forwards, but a failover would lose its new connections.

If raftwalld has exited, see [raftwalld does not start](#raftwalld-does-not-start). If it runs, check the [token, CA certificate and address](monitoring.md#prometheus) in the scrape job.`,
  RaftwallSessionsUnsafe:
    'For two minutes, `raftwall status` has not been able to [confirm](status.md#the-verdict) that sessions would survive a failover. Fix the first problem that it lists.',
  RaftwallLeaderChanges: `The Raft leader has changed more than five times in ten minutes, apart from transfers and maintenance. Check the member link for packet loss, and whether RaftwallLoopLate or RaftwallDiskSlow fired at the same time.
For links between sites, use \`cluster.timing: slow\` with a [longer \`advert_int\`](../reference/manual-setup.md#requirements-for-keepalivedconf).`,
  RaftwallCommitSlow:
    'For several minutes, over 1 % of the changes have taken more than 100 ms to reach the disks of a quorum. After a crash, the standby could have outdated marks, or keep connections that have closed. The cause is the [disks](#raftwalldiskslow), the [CPU](#raftwalllooplate) or the member link.',
  RaftwallUncommittedOld:
    "This node's changes have waited more than 2 s to be committed. A failover would lose those that have not reached a standby. See [RaftwallCommitSlow](#raftwallcommitslow).",
  RaftwallLoopLate:
    "raftwalld is short of CPU: for several minutes, over 1 % of its timers have run more than 100 ms late. Check `top`. Raise the unit's `CPUWeight`, or move other work off the firewall.",
  RaftwallDiskSlow:
    'For several minutes, over 1 % of the writes to the Raft log have taken more than 100 ms. Check `iostat -x 1`, and consider a [separate disk](../install.md#disk).',
  RaftwallSnapshotFailing:
    "Snapshots cannot be created or sent. This node's log gives the reason. Usually the disk of the sender or the receiver is full.",
  RaftwallTablesDiffer: `Save the logs and \`raftwall flows --json\` of both members, and follow [tables-differ](#tables-differ).
If the tables still differ afterwards, stop raftwalld on the member that differs from the active node, remove \`/var/lib/raftwall/table\`, and start raftwalld.`,
  RaftwallTableFull:
    'Check for a flood with `raftwall flows --limit 100`. Check the [sizing](../install.md#sizing) before you [raise the limit](#table-full). The next resync adds the skipped flows once there is capacity.',
  RaftwallKernelLag:
    'Replicated flows arrive faster than this node can write them into its kernel. Check the CPU, `raftwall_kernel_failures_total` and the [sysctl `nf_conntrack_buckets`](../install.md#sizing).',
  RaftwallKernelNearlyFull: `[Raise the limits](#kernel-nearly-full), and \`nf_conntrack_buckets\` with them. If a flood is the cause, find its source with \`conntrack -L\`, and drop its packets in a \`raw\` chain.
A SYN flood that a server answers is replicated. \`capture.admit: assured\` prevents that, except in the mode \`sync\`, but also leaves out other flows until they are ASSURED.`,
  RaftwallKernelRefuses: `The kernel rejects flows. Check the \`errno\` label of \`raftwall_kernel_failures_total\`.

| errno | cause |
|---|---|
| ENOMEM | Memory is short, or the [kernel's table is full](#raftwallkernelnearlyfull). |
| EPERM | raftwalld lacks CAP_NET_ADMIN. |
| EINVAL, EOPNOTSUPP | This kernel lacks a helper or NAT module that the active node has. |`,
  RaftwallOverruns:
    'The kernel has dropped events more than three times in ten minutes. See [events-lost](#events-lost) and [RaftwallLoopLate](#raftwalllooplate).',
};
