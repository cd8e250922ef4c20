import { momentMs, type ProblemKind } from './problem-kind.ts';
import { unready } from './shared-causes.ts';

const remedies = {
  interface:
    'Check the cable and the switch port of that interface: its VLAN, its spanning tree state and its port security.',
  gateway:
    "Check the gateway's address in the route, and that the gateway accepts this firewall's IP and MAC address.",
  route:
    'Add the missing route or ip rule on that firewall, and check that the interface has its address.',
  rejected:
    'Check the sysctls rp_filter and forwarding of the incoming interface, and any blackhole route.',
  mtu: 'Give the interface or the route the same MTU on all firewalls.',
};

export const pathKinds = {
  'path-failed': {
    severity: 'error',
    title: 'A firewall cannot forward on a path',
    cause:
      'The cabling, the switch port or the network configuration of that firewall differs from that of the others. Sessions on that path fail while that firewall carries them.',
    remedy:
      'The message names the part that fails. For an interface, check the cable, and the VLAN, spanning tree state and port security of its switch port. For a gateway, check its address, and that it accepts the IP and MAC address of this firewall. For a route, add the missing route, ip rule or interface address. If the kernel rejects packets, check the sysctls rp_filter and forwarding, and any blackhole route. For an MTU, set the same value on all firewalls.',
    reasons: {
      interface: { remedy: remedies.interface },
      gateway: { remedy: remedies.gateway },
      route: { remedy: remedies.route },
      rejected: { remedy: remedies.rejected },
      mtu: { remedy: remedies.mtu },
    },
    follows: [
      { codes: ['vrrp-fault', 'router-unreachable'], scope: 'same-member' },
      {
        codes: unready,
        scope: 'same-member',
        effectReasons: ['route', 'rejected'],
        causeReasons: ['no-forwarding'],
      },
      {
        codes: ['sysctls-differ'],
        scope: 'any',
        effectReasons: ['rejected'],
        causeReasons: ['forwarding', 'rp-filter'],
      },
    ],
    showAfterMs: momentMs,
    isShared: true,
    risksSessions: true,
    check: 'members.paths',
  },
  'move-failed': {
    severity: 'error',
    title: 'Sessions have failed on a firewall',
    cause:
      'Live sessions stopped when they moved to that firewall. If it still has the traffic, the move was forced, or the other firewall has a fault too. If most sessions went on there, it remains a standby.',
    remedy:
      'If that firewall has the traffic, move it away with `raftwall drain` there. Repair what the message names. After `raftwall undrain`, test it with `raftwall drill` on the MASTER.',
    follows: [{ codes: ['path-failed'], scope: 'same-member' }],
    showAfterMs: momentMs,
    isShared: true,
    risksSessions: true,
    check: 'members.paths',
  },
} as const satisfies Record<string, ProblemKind>;
