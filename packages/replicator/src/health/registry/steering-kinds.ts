import { momentMs, type ProblemKind } from './problem-kind.ts';
import { deadInterface, failedDisk, flushedRules } from './shared-causes.ts';

const shared = { severity: 'error', isShared: true, showAfterMs: momentMs } as const;

export const steeringKinds = {
  'steering-failed': {
    ...shared,
    risksSessions: true,
    title: 'A firewall cannot steer',
    cause:
      'An interface of the section steering cannot be used, or the rules cannot be loaded. New connections fail if one of their directions reaches this firewall.',
    remedy:
      'Check the interface names. Steering needs the program nft, and the kernel modules nft_fwd_netdev, nft_fib_netdev and nft_hash.',
  },
  'steering-path-down': {
    ...shared,
    risksSessions: true,
    title: 'A steering path does not work',
    cause:
      'Ethernet frames do not pass between two firewalls on that interface. A link is down, a switch isolates its ports, or the firewalls share no segment.',
    remedy:
      'Check the links, and list the interfaces in the same order on all firewalls. Allow the EtherType 0x88b5 between them. Without a shared segment, replace steering by `replication.asymmetric: true`.',
    follows: [
      { codes: ['steering-failed'], scope: 'named-member' },
      deadInterface,
      { codes: ['steering-path-down'], scope: 'same-link' },
    ],
  },
  'steering-bypassed': {
    ...shared,
    risksSessions: true,
    title: 'Some traffic is not steered',
    cause:
      "Packets are steered only on the listed interfaces, and not if they are for one firewall's own address. The replies to these connections reach a firewall that lacks their flow.",
    remedy:
      'Add the interface to steering.inside or steering.outside. If it is a tunnel or a container bridge, masquerade its traffic. If clients connect to the address of one firewall and DNAT forwards them, make that address a VIP, or add it to lo on all firewalls. The problem ends a minute after the last such packet.',
  },
  'steering-interface-missing': {
    ...shared,
    severity: 'warning',
    title: 'No firewall has an interface that steering lists',
    cause: 'It was deleted, or its name is wrong. Steering goes on with the other interfaces.',
    remedy: 'Create the interface, or remove it from the section steering.',
    risksSessions: false,
  },
  'steering-no-share': {
    ...shared,
    severity: 'warning',
    title: 'A firewall gives up its share of the traffic',
    cause:
      'It lacks a link, a route or a setting that it needs to forward. The other firewalls carry its share.',
    remedy:
      'Check its links and its routing daemon. If it lacks a gateway on purpose, list the loopback addresses of your routers in routing.routers. raftwalld then checks the routes to those addresses instead of the gateways.',
    follows: [
      { codes: ['router-unreachable'], scope: 'same-member', effectReasons: ['no-route'] },
      { codes: ['path-failed'], scope: 'same-member', effectReasons: ['path', 'link', 'no-route'] },
      { ...failedDisk, effectReasons: ['storage'] },
      { ...flushedRules, effectReasons: ['no-tracking'] },
    ],
    risksSessions: false,
  },
  'steering-incomplete': {
    ...shared,
    title: 'Not all firewalls steer',
    cause:
      'Steering begins when every reachable firewall is ready and has the section steering in its configuration. Until then, new connections fail on asymmetric paths.',
    remedy:
      'Apply the section steering with `raftwall config apply`. If the interface names differ between the firewalls, instead add it to the file and run `systemctl restart raftwalld` on every firewall, one at a time.',
    follows: [{ codes: ['steering-failed'], scope: 'named-member' }],
    risksSessions: false,
  },
} as const satisfies Record<string, ProblemKind>;
