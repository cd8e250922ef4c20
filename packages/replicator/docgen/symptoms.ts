import type { HealthCode } from '../src/health/registry/problems.ts';

/** Something that an operator notices, before any code is known. The texts are Markdown. */
export interface Symptom {
  readonly heading: string;
  readonly firstStep: string;
  readonly cases: readonly (readonly [finding: string, nextStep: string])[];
}

function see(...codes: readonly HealthCode[]): string {
  return `See ${codes.map((code) => `[${code}](#${code})`).join(', ')}.`;
}

export const symptoms: readonly Symptom[] = [
  {
    heading: 'Sessions broke at a failover',
    firstStep:
      'Run `raftwall events --since 1d`. It shows the failover, its cause, and the problems before it. Then open a connection of the kind that broke, and run `raftwall explain --src CLIENT`. That shows whether this connection would survive a failover, and if not, why.',
    cases: [
      [
        'Replication had stopped before the failover.',
        see('no-quorum', 'no-active-node', 'proof-failed', 'table-full'),
      ],
      [
        'The firewalls have different rules, sets or VIPs.',
        see('rules-differ', 'sets-differ', 'vips-differ'),
      ],
      [
        'Only sessions with NAT broke.',
        `Use SNAT to a VIP, not to the address of one firewall. ${see('nat-not-replicated')}`,
      ],
      [
        'Only some protocols or addresses are affected.',
        see('flows-not-replicated', 'helpers-differ'),
      ],
      [
        'Only connections that opened just before a crash broke.',
        'Use the [replication mode](replication-modes.md) `sync` for them.',
      ],
      [
        'The sessions pass an IPS, a load balancer or a proxy on the firewall.',
        see('foreign-queue', 'ipvs-not-synced', 'state-not-replicated'),
      ],
      ['conntrackd still runs.', see('conntrackd-running')],
      [
        'None of these applies.',
        'Read [what survives](what-survives.md). Run `raftwall bugreport` to save the logs of all members.',
      ],
    ],
  },
  {
    heading: 'New connections fail',
    firstStep:
      'Run `raftwall status` to find the firewall that carries the traffic. If another firewall is ready, `raftwall drain` on the firewall with the traffic moves the traffic away while you search.',
    cases: [
      ['One network cannot be reached.', see('path-failed', 'router-unreachable')],
      [
        'After a failover, a router still sends to the old MASTER.',
        "Clear the router's ARP entry for the VIP. To prevent this, [repeat the gratuitous ARP or use a virtual MAC address](keepalived.md#routers-that-ignore-gratuitous-arp).",
      ],
      [
        'The replies arrive at another firewall than the requests.',
        see('asymmetric-traffic', 'steering-bypassed', 'steering-path-down'),
      ],
      ['`dmesg` shows "table full, dropping packet".', see('kernel-nearly-full')],
      [
        'No firewall has the VIPs.',
        `The VRRP mode \`strict\` removes them while there is no quorum. ${see('no-quorum', 'keepalived-stopped', 'vrrp-fault')}`,
      ],
    ],
  },
  {
    heading: 'The VIPs do not move',
    firstStep:
      'Run `raftwall status` on the firewall that should get the VIPs. It must be ready, and its VRRP state must be BACKUP.',
    cases: [
      ['It is drained.', 'Run `raftwall undrain` there.'],
      ['It is not ready for another reason.', see('not-ready')],
      ['Its keepalived does not work.', see('keepalived-stopped', 'keepalived-hung', 'vrrp-fault')],
      [
        'On the MASTER, raftwalld has crashed or the member link is down.',
        'The MASTER keeps the VIPs on purpose, because only it has the newest flows. Start raftwalld, or repair the link. To force a move, stop keepalived on the MASTER. The connections that opened since the failure then stall, at least until replication works again.',
      ],
      [
        '`raftwall transfer` is refused because of a VRRP priority.',
        'Run `raftwall drain` on the firewall with the higher priority.',
      ],
      [
        'keepalived ignores whether a firewall is ready.',
        see('track-file-unused', 'vrrp-priorities', 'keepalived-misconfigured'),
      ],
      [
        'One VIP is missing after the move.',
        see('keepalived-not-reloaded', 'vips-differ', 'vip-not-moved'),
      ],
      [
        'Pacemaker or another failover manager moves the VIPs.',
        see('failover-hook-failed', 'vips-misplaced'),
      ],
    ],
  },
  {
    heading: 'The VIPs move back and forth',
    firstStep: 'Run `raftwall events --since 1h`, and read the cause of each failover.',
    cases: [
      [
        'An interface or a route fails repeatedly.',
        `Run \`raftwall drain\` on that firewall, and undrain it after the repair. ${see('path-failed', 'vrrp-fault')}`,
      ],
      [
        'The VIPs return to one firewall whenever it becomes ready.',
        'That firewall has a higher VRRP priority. Give the firewalls equal priorities, or [delay the return](keepalived.md#delay-a-failback): add `preempt_delay SECONDS` to its instances, and run `raftwall keepalived-update`.',
      ],
      [
        'A BACKUP becomes MASTER for a moment, under load.',
        'VRRP advertisements are late or lost. Check the CPU load and the packet loss, or raise `advert_int` on all firewalls.',
      ],
      [
        'The Raft leader changes often, in the VRRP mode `lead` or `strict`.',
        'Check the packet loss of the member link, and the CPU load and the disks of all members.',
      ],
    ],
  },
  {
    heading: 'Both firewalls are MASTER',
    firstStep:
      'Run `tcpdump -ni INTERFACE proto 112` on both firewalls, with the interface of the VIPs. Each should receive the VRRP advertisements of the other. To end the conflict at once, keep a firewall that reaches all your networks, and stop keepalived on the other. If both reach them, keep the one that `raftwall status` shows as active. If hosts still send to the other firewall, restart keepalived on the one that you kept. Leave raftwalld running, and start keepalived again after the repair.',
    cases: [
      [
        'The member link is down too, so `status` reports no quorum on both.',
        'Look up a VIP in the ARP table of a router or client. Keep the firewall with that MAC address, if it reaches all your networks, and stop keepalived on the other. Do not remove a member.',
      ],
      [
        'The advertisements of the other firewall do not arrive.',
        `Check the VLAN, the switch ports and \`unicast_peer\`. ${see('split-brain', 'path-failed')}`,
      ],
      [
        'They arrive, but have no effect.',
        'Accept IP protocol 112 in the input rules. Use the same `virtual_router_id`, VRRP version and authentication on both. `journalctl -u keepalived` shows why keepalived rejects an advertisement.',
      ],
      [
        'One firewall has the VIPs, but sends no advertisements.',
        see('keepalived-hung', 'keepalived-stopped'),
      ],
    ],
  },
  {
    heading: 'raftwalld does not start',
    firstStep:
      'Run `systemctl status raftwalld` for the exit status, and `journalctl -u raftwalld -n 20` for the cause. The kernel keeps forwarding without raftwalld.',
    cases: [
      [
        'systemd reports an unmet condition.',
        '`/etc/raftwall/raftwall.yaml` does not exist. Set the firewall up with `raftwall up`, `raftwall init` or `raftwall join`.',
      ],
      [
        'The exit status is 78.',
        'The configuration has an error. `raftwalld --check` prints the key and the allowed values.',
      ],
      [
        'The exit status is 74, and the disk is full.',
        'Free some space, but keep the files in /var/lib/raftwall. If that directory has its own disk, [use a larger one](../install.md#disk). Then start raftwalld.',
      ],
      [
        'The exit status is 74, and the log reports damaged data.',
        'Check the disk. In a pair, or if the other members have a quorum, [join again](members.md#join-again). Otherwise see [backup and recovery](backup.md).',
      ],
      ['The log has EADDRINUSE.', 'Another program uses the port. `ss -ltnp` names it.'],
      [
        'The log has EADDRNOTAVAIL.',
        'This machine lacks the address that raftwalld should listen on. Check the interface of the member link, and `node.id`.',
      ],
      ['The log names a missing kernel module.', see('kernel-unsupported')],
    ],
  },
  {
    heading: 'A firewall cannot join',
    firstStep:
      'Read the error that `raftwall join` prints. Then run `raftwall status` on the member that created the token. That member must be running and have a quorum.',
    cases: [
      [
        '`join` cannot connect.',
        'Check that the address in the message is reachable, that the input rules accept its TCP port, and that the clocks agree.',
      ],
      [
        'The token is wrong, used, expired or revoked.',
        'Run `raftwall token create` again, and copy the whole token.',
      ],
      [
        'The address is not on a running interface.',
        "Give `--address` this machine's own address on the member link.",
      ],
      [
        'The machine has the configuration or data of an earlier node.',
        'If it was a member of this cluster, [join again](members.md#join-again). Otherwise the message lists the files to remove.',
      ],
      [
        'A check fails, for example because the rules differ.',
        'The firewall is already a member. Fix the error, and repeat the same command.',
      ],
    ],
  },
  {
    heading: 'The members do not connect',
    firstStep:
      'Run `raftwall status` on both members. Each shows why it cannot reach the other. The member port is TCP 7650 by default.',
    cases: [
      [
        'The connection is refused, or gets no answer.',
        see('member-unreachable', 'member-one-way', 'member-address-changed'),
      ],
      [
        'A certificate is rejected.',
        see('member-certificate-expired', 'member-certificate-untrusted'),
      ],
      [
        'A member was reinstalled, removed, renamed or cloned.',
        see('member-refused', 'cluster-name-mismatch', 'node-cloned'),
      ],
      [
        'They connect, but one never catches up.',
        `Check the MTU of the member link. ${see('proof-failed')}`,
      ],
      ['Half of the members, or more, are lost permanently.', see('no-quorum')],
    ],
  },
  {
    heading: 'A firewall does not work after a reboot',
    firstStep:
      'Run `systemctl --failed` and `raftwall status` on that firewall. Before the next [reboot](planned-work.md#reboot-a-firewall), run `raftwall drain`: it checks that the services will start.',
    cases: [
      [
        'The rules are missing, or keepalived or raftwalld does not run.',
        `Start that service and enable it, with \`systemctl enable --now NAME\`. ${see('service-not-enabled')}`,
      ],
      [
        'It has older rules, sysctls or routes.',
        `A change was not saved to a file. ${see('rules-differ', 'sysctls-differ', 'path-failed')}`,
      ],
      ['It is still drained.', '`drain --persistent` outlasts a reboot. Run `raftwall undrain`.'],
      [
        'All firewalls were down, and the sessions are gone.',
        'The line `last boot` of `raftwall status` shows why the flows were not restored from disk.',
      ],
    ],
  },
];
