import { momentMs, type ProblemKind } from './problem-kind.ts';

const counted = { severity: 'warning', isShared: true, showAfterMs: momentMs } as const;

/** The problems that a rising counter causes. */
export const harmKinds = {
  'events-lost': {
    ...counted,
    title: 'Conntrack events were lost',
    cause:
      'Flows changed faster than raftwalld could read their events. They are replicated late, by a resync.',
    remedy:
      'Check the CPU load. Raise kernel.eventBufferBytes, or exclude more flows with capture.filter.',
    risksSessions: false,
  },
  'queue-overflow': {
    ...counted,
    title: 'A queue of raftwalld overflowed',
    cause:
      'Flows changed faster than they could be committed or written to the kernel. They are replicated late, by a resync.',
    remedy:
      'Check the CPU load, the disks and the member links. Replicate short flows in mode delayed or none.',
    risksSessions: false,
  },
  'kernel-refused-flows': {
    ...counted,
    title: 'A kernel refused replicated flows',
    cause:
      'It lacks memory, or support for their protocol, zone or NAT. A failover to this firewall loses these flows.',
    remedy:
      'Read `dmesg` on that firewall, and load the same kernel modules on all firewalls. `raftwall verify` lists the missing flows.',
    risksSessions: true,
  },
  'flows-incomplete': {
    ...counted,
    title: 'Flows were replicated only in part',
    cause:
      'The kernel refused a helper, labels or an expectation, or a flow lacks its TCP sequence adjustment. Such flows and their related connections can fail after a failover.',
    remedy:
      'Load the same helper modules and rules on all firewalls. `raftwall verify` lists the flows that differ.',
    risksSessions: false,
  },
  'kernel-data-unexpected': {
    ...counted,
    title: 'The kernel returned unexpected data',
    cause:
      'A netlink message could not be parsed, or the kernel differed from the table after a resync. This may be a bug in raftwall.',
    remedy: 'Save the output of `raftwall verify` and `uname -r` for a bug report.',
    risksSessions: false,
  },
  'held-packets-late': {
    ...counted,
    title: 'Packets on asymmetric paths were held until the deadline',
    cause:
      'Another firewall did not answer in time. The packets passed without their flow, so the rules may have dropped them.',
    remedy: 'Check the member links, and the CPU load of all firewalls.',
    risksSessions: false,
  },
  'flow-conflicts': {
    ...counted,
    title: 'Two firewalls created conflicting flows',
    cause: 'They gave out the same NAT port, or different NAT for one flow. One flow was refused.',
    remedy:
      'Give each firewall its own NAT addresses or ports. `raftwall nat-rules` prints such rules.',
    follows: [{ codes: ['nat-ports-overlap'], scope: 'any' }],
    risksSessions: false,
  },
} as const satisfies Record<string, ProblemKind>;
