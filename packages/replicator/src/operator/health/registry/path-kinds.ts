import type { ProblemKind } from './problem-kind.ts';

const remedies = {
  interface:
    'Check the cable and the switch port of that interface: its VLAN, its spanning tree state and its port security.',
  gateway:
    "Check the gateway's address in the route, and that the gateway accepts this firewall's IP and MAC address.",
  route:
    'Give that firewall the addresses, routes, ip rules and rp_filter settings of the one that works.',
  mtu: 'Give the interface or the route the same MTU on all firewalls.',
};

export const pathKinds = {
  'path-failed': {
    severity: 'error',
    title: 'A firewall cannot forward on a path',
    isSelfExplanatory: true,
    cause:
      'An interface or a route works on another firewall, but not on this one. Sessions on that path fail while this firewall carries them.',
    remedy: Object.values(remedies).join(' '),
    reasons: {
      interface: { remedy: remedies.interface },
      gateway: { remedy: remedies.gateway },
      route: { remedy: remedies.route },
      mtu: { remedy: remedies.mtu },
    },
    follows: [{ codes: ['vrrp-fault', 'router-unreachable'], scope: 'same-member' }],
    isShared: true,
    risksSessions: true,
  },
} as const satisfies Record<string, ProblemKind>;
