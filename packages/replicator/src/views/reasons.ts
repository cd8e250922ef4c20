import type { FilterReason } from '../replication/flows/domain.ts';
import type { FlowView } from '../replication/flows/flow-views.ts';

/** Why the active node does not replicate a flow. */
export type UnreplicatedReason =
  | FilterReason
  | 'no-group'
  | 'table-full'
  | 'not-admitted'
  | 'vip-missing'
  | 'proxied'
  | 'ends-on-vip'
  | 'timeout-policy';

const uncountedReasons = ['unreplied', 'mode-none', 'mode-delayed'] as const;

/** The flow is not meant to be replicated, or not yet. Coverage leaves it out. */
export type UncountedReason = (typeof uncountedReasons)[number];

export function isUncounted(reason: string): reason is UncountedReason {
  return (uncountedReasons as readonly string[]).includes(reason);
}

/** Why a flow is not known to survive a failover now. */
export type LossReason =
  | UnreplicatedReason
  | UncountedReason
  | 'no-standby'
  | 'not-on-standby'
  | 'closed'
  | 'firewalls-differ'
  | 'path-failed'
  | 'path-untested'
  | 'at-risk';

/** Whole sentences. */
export interface Advice {
  readonly cause: string;
  readonly remedy: string;
}

export const drillRemedy =
  'While TCP sessions use that path, run `raftwall drill` on the MASTER. With several standbys, name each in turn. A failover that works proves the path too.';

const programRemedy =
  'Run the program on another host, and use DNAT or a route to it. If its clients may reconnect after a failover, give their port the mode none in replication.rules.';

const reloadAll =
  'Use `raftwall config apply`, or edit the file on every firewall, and run `systemctl reload raftwalld`.';

const advice: Readonly<Record<LossReason, (flow: FlowView) => Advice>> = {
  'ends-on-firewall': () => ({
    cause: "The flow starts or ends at a firewall's own address.",
    remedy:
      "None is needed for the firewall's own traffic, such as Raft and VRRP. Run a service on another host, if its connections must survive.",
  }),
  'nat-to-firewall': (flow) => ({
    cause: `The flow has NAT to ${natAddresses(flow).join(' or ')}, an address that only one firewall has.`,
    remedy:
      'Use a virtual IP for NAT instead of MASQUERADE or a fixed address. If it is one, list it in cluster.virtualAddresses.',
  }),
  protocol: ({ protocol }) => ({
    cause: `Protocol ${protocol} is not replicated.`,
    remedy: `Remove it from capture.filter.ignoreProtocols. If capture.filter.protocols is set, add it there. ${reloadAll}`,
  }),
  'ignored-address': () => ({
    cause:
      'An address of the flow is in capture.filter.ignoreAddresses, where NAT addresses count too.',
    remedy: `Narrow the prefix. If only the NAT address is in it, move it to capture.filter.ignoreEndpoints instead. ${reloadAll}`,
  }),
  'ignored-endpoint': () => ({
    cause: 'The client or the server is in capture.filter.ignoreEndpoints.',
    remedy: `Narrow or remove the prefix. ${reloadAll}`,
  }),
  'address-not-selected': () => ({
    cause: 'No address of the flow is in capture.filter.addresses.',
    remedy: `Add its prefix to that list. ${reloadAll}`,
  }),
  'zone-not-selected': ({ zone }) => ({
    cause: `Conntrack zone ${zone} is not in capture.filter.zones.`,
    remedy: `Add the zone to that list. ${reloadAll}`,
  }),
  'no-group': () => ({
    cause: 'No traffic group selects the flow.',
    remedy: 'Add its zone or prefix to the select of one of vrrp.groups.',
  }),
  'table-full': () => ({
    cause: 'The replicated table is full.',
    remedy: 'Raise the limit with `raftwall flows limit COUNT`.',
  }),
  'not-admitted': () => ({
    cause: 'The status, TCP state or mark of the flow does not qualify it for replication.',
    remedy: 'Check capture.admit, capture.filter.tcpStates and capture.filter.marks.',
  }),
  'vip-missing': (flow) => ({
    cause: `The flow has NAT to ${natAddresses(flow).join(' or ')}, a VIP that is missing in another firewall's keepalived.conf.`,
    remedy: 'List the same VIPs in keepalived.conf on all firewalls, and reload keepalived.',
  }),
  proxied: () => ({
    cause: "A proxy on the firewall has taken the flow, and the proxy's socket cannot move.",
    remedy: programRemedy,
  }),
  'ends-on-vip': () => ({
    cause: "The flow starts or ends at a program on a VIP, and the program's socket cannot move.",
    remedy: programRemedy,
  }),
  'timeout-policy': () => ({
    cause:
      'A rule gives the flow a longer timeout than the default. Its copy cannot have that policy, so after a failover it expires early if it is idle.',
    remedy:
      'Make the long timeout the default on all firewalls, with the net.netfilter.nf_conntrack_* sysctls. Use policies only for shorter timeouts.',
  }),
  'firewalls-differ': () => ({
    cause: 'The flow is replicated, but a standby may not forward it.',
    remedy: 'Run `raftwall status` for the differences between the firewalls.',
  }),
  'path-failed': () => ({
    cause: 'A firewall cannot forward on the path of the flow.',
    remedy: 'Run `raftwall status` for the interface or the route.',
  }),
  'path-untested': () => ({
    cause: 'The flow is replicated, but a standby has not tested its path.',
    remedy: drillRemedy,
  }),
  'at-risk': () => ({
    cause: 'The flow is replicated, but it may not be protected.',
    remedy: 'Run `raftwall status`, and fix its problems. If it lists none, try again shortly.',
  }),
  unreplied: () => ({
    cause: 'The flow has had no reply yet.',
    remedy: 'None is needed: replication starts with the first reply.',
  }),
  'mode-none': () => ({
    cause: 'The replication mode of the flow is none.',
    remedy: 'Change replication.rules or replication.default, if it should survive.',
  }),
  'mode-delayed': () => ({
    cause: 'The replication mode of the flow is delayed, and it is too young or has closed.',
    remedy: 'None is needed: a flow is replicated if it is still open after afterMs.',
  }),
  'no-standby': () => ({
    cause: 'No other firewall is reachable and ready.',
    remedy: 'Run `raftwall status` on the other firewalls for the reason.',
  }),
  'not-on-standby': () => ({
    cause: "A ready standby's kernel lacks the flow.",
    remedy: 'Try again if the flow is new. Otherwise run `raftwall verify --repair`.',
  }),
  closed: () => ({
    cause: 'The connection has closed, and a standby has no entry for it.',
    remedy: 'None is needed: the remaining entries expire by themselves.',
  }),
};

/** A member with a newer version may report a reason that this one does not know. */
export function adviceOn(reason: LossReason, flow: FlowView): Advice {
  if (Object.hasOwn(advice, reason)) return advice[reason](flow);
  return { cause: `The reason is ${reason}.`, remedy: 'Ask the active node for details.' };
}

/** Every reason that coverage is counted by. */
export const unreplicatedReasons: readonly UnreplicatedReason[] = [
  ...(['ends-on-firewall', 'nat-to-firewall', 'protocol', 'ignored-address'] as const),
  ...(['ignored-endpoint', 'address-not-selected', 'zone-not-selected'] as const),
  ...(['no-group', 'table-full', 'not-admitted', 'vip-missing'] as const),
  ...(['proxied', 'ends-on-vip', 'timeout-policy'] as const),
];

function natAddresses({ original, reply }: FlowView): readonly string[] {
  return [
    ...(reply.dst === original.src ? [] : [reply.dst]),
    ...(original.dst === reply.src ? [] : [original.dst]),
  ];
}
