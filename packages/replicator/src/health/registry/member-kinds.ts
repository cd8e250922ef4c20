import { momentMs, type ProblemKind } from './problem-kind.ts';
import { deadInterface } from './shared-causes.ts';
import { pairFailover, previousRelease, rejoin, renew } from './shared-remedies.ts';

export const memberKinds = {
  'no-quorum': {
    severity: 'error',
    title: 'No quorum',
    cause:
      'This node cannot reach a majority of the voting members, or they have not elected a leader yet. New flows are not committed, so a failover can lose them. The firewalls keep forwarding, except in the VRRP mode strict.',
    remedy:
      'Start raftwalld on the other members, and check the member link. With peers.secretFile, you can replace the lost firewall of a pair: give a new machine its address and files, and run `raftwall up` there. The next steps are only for members that will never return. In a pair, run `raftwall members remove ID --force` on the remaining firewall, with the id of the lost one. In a larger cluster, run `systemctl stop raftwalld` on all survivors. Then run `raftwall recover --yes` on one of them, the MASTER if possible, and follow the printed steps.',
    alert: 'RaftwallNoQuorum',
    follows: [{ codes: ['connection'], scope: 'lost-majority' }],
    risksSessions: true,
    // The message names the lost members, so they must count as silent by then.
    showAfterMs: 1_400,
    reasons: {
      election: {
        showAfterMs: 2_400,
        remedy:
          'Wait a few seconds for the election. If it does not end, check the CPU load, the disks and the packet loss of the member link.',
      },
    },
    check: 'daemon.quorum',
  },
  'member-link-down': {
    severity: 'warning',
    title: 'One of the links to a member is down',
    cause:
      'The link has no carrier, or the member lacks its address on that link. The link may also drop large packets, or all packets in one direction. Replication goes on over another link.',
    remedy:
      'Check the cable, the switch and the MTU, and that the member has the address. Allow the member port on that interface in the input rules.',
    isShared: true,
    follows: [deadInterface, { codes: ['member-link-down'], scope: 'same-link' }],
    showAfterMs: momentMs,
    risksSessions: false,
    check: 'cluster.members',
  },
  'member-unreachable': {
    severity: 'error',
    title: 'A member is unreachable',
    cause:
      'The firewall is down, raftwalld hangs or is not running there, or the member port is blocked.',
    remedy:
      'Run `systemctl status raftwalld` on that firewall. Check the link, and that both firewalls accept TCP to the member port.',
    alert: 'RaftwallMemberUnreachable',
    isConnection: true,
    follows: [{ codes: ['no-quorum'], scope: 'isolated-node' }],
    showAfterMs: momentMs,
    reasons: {
      refused: {
        cause:
          'The firewall is up, but raftwalld is not running there, or a rule rejects the member port.',
      },
      closed: {
        cause:
          "raftwalld has just stopped there, it refuses this node's certificate, or the member port is blocked.",
      },
    },
    risksSessions: false,
    check: 'cluster.members',
  },
  'member-one-way': {
    severity: 'error',
    title: 'A member is connected in one direction only',
    cause:
      'The member port is blocked in one direction. Each member must be able to connect to every other member.',
    remedy: 'Accept TCP to the member port from all other members, on every firewall.',
    isConnection: true,
    showAfterMs: momentMs,
    risksSessions: false,
    check: 'cluster.members',
  },
  'member-address-changed': {
    severity: 'error',
    title: "A member's address has changed",
    cause:
      'The cluster has another address for that member. An edit of cluster.members changes the address only in a cluster that has peers.secretFile.',
    remedy: `Restore the old address of that firewall. To keep the new one, ${rejoin}. Use the new address in those steps. With peers.secretFile, instead put the new address into cluster.members on every member, and run \`raftwall up\` there.`,
    isConnection: true,
    showAfterMs: momentMs,
    risksSessions: false,
    check: 'cluster.members',
  },
  'cluster-name-mismatch': {
    severity: 'error',
    title: 'A member has another cluster name',
    cause: 'cluster.name differs between the two nodes, so they refuse each other.',
    remedy: `Correct cluster.name on the firewall that has the wrong name. Then ${rejoin}.`,
    isConnection: true,
    risksSessions: false,
    check: 'cluster.members',
  },
  'member-certificate-untrusted': {
    severity: 'error',
    title: "A member's certificate is from another CA",
    cause: 'The CA in peers.tls.ca of this node did not sign the certificate of that member.',
    remedy:
      "Copy the files of peers.tls.ca and peers.tls.caKey from a working member to the firewall that differs, and run `systemctl reload raftwalld` there. If peers.tls.caKey is not set, also give that firewall a new certificate from the cluster's CA.",
    isConnection: true,
    risksSessions: false,
    check: 'cluster.members',
  },
  'member-certificate-expired': {
    severity: 'error',
    title: "A member's certificate is expired or not valid yet",
    cause:
      'The certificate is outside its validity period, or the clock of this firewall is wrong.',
    remedy: renew,
    isConnection: true,
    risksSessions: false,
    check: 'cluster.members',
  },
  'member-refused': {
    severity: 'error',
    title: 'The handshake with a member fails',
    cause:
      'The two nodes differ in peers.tls or vrrp.groups, or the node at that address has another node.id than the member list gives. The handshake also fails if this node is not a member, if the data directory of one node was emptied or recovered, or if their releases are too far apart.',
    remedy: `Correct the setting that the message names. If it names a release, follow operations/upgrade.md in the manual. If a firewall was removed, has lost its data, or has data from before a recovery, ${rejoin}.`,
    reasons: {
      'feature-level': {
        cause: 'A release forms a cluster only with the release before it and the one after it.',
        remedy: `If only one member is behind and it is not the MASTER, upgrade it. Otherwise install ${previousRelease} on this node and then on all other members, and upgrade again from there. See operations/upgrade.md in the manual.`,
      },
    },
    isConnection: true,
    showAfterMs: momentMs,
    risksSessions: false,
    check: 'cluster.members',
  },
  'node-cloned': {
    severity: 'error',
    title: 'This node is a clone of a member',
    cause:
      "Another machine with the same node.id and data runs at this member's address, as after a VM was cloned. The cluster goes on with that machine.",
    remedy:
      'Run `systemctl stop keepalived`, `systemctl stop raftwalld` and `raftwall reset --yes` on this machine. Skip the printed steps, because they would remove the original from the cluster. To add this machine as a further firewall, let it join with a new id and its own address.',
    isConnection: true,
    risksSessions: false,
    check: 'cluster.members',
  },
  'non-member-refused': {
    severity: 'warning',
    title: 'A node that is not a member tries to connect',
    cause:
      "It has the cluster's name and credentials, but it was removed or has not been added. It is refused.",
    remedy:
      'Stop raftwalld on that host, or add it as a member. If you no longer control that host, replace the CA of the cluster, because the host still has valid credentials.',
    isShared: true,
    risksSessions: false,
  },
  'two-voters': {
    severity: 'warning',
    title: 'The cluster has two voters',
    cause:
      'While one of the two is down, you cannot add members or change cluster settings, and changes of API tokens apply only locally. If the other then loses power too, the sessions that opened in its last seconds are lost. With a large table, that period can be minutes.',
    remedy: `${pairFailover} A witness is a third member that votes and stores the flows, but carries no traffic. Add one to keep the quorum while a firewall is down.`,
    isAdvice: true,
    risksSessions: false,
    check: 'cluster.voters',
  },
} as const satisfies Record<string, ProblemKind>;
