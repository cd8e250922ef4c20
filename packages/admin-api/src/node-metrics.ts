import type { AdminPort, GroupStatus, MemberTraffic, NodeStatus } from '@raftwall/replicator';
import { Gauge, type Registry } from 'prom-client';

interface NodeGauge {
  readonly name: string;
  readonly help: string;
  readonly read: (status: NodeStatus) => number;
}

function ownTraffic({ node, members }: NodeStatus): MemberTraffic | null {
  return members.find(({ id }) => id === node)?.traffic ?? null;
}

const GAUGES: readonly NodeGauge[] = [
  { name: 'raftwall_flows', help: 'Flows in the replicated table', read: (it) => it.flows },
  {
    name: 'raftwall_flows_max',
    help: 'Maximum number of flows in the replicated table, the same on all members',
    read: (it) => it.flowsMax,
  },
  {
    name: 'raftwall_ready',
    help: "1 if this node's kernel is in sync and the node can take over",
    read: (it) => Number(it.ready),
  },
  {
    name: 'raftwall_forwarding',
    help: '1 if this firewall has forwarded a packet in the last 30 s',
    read: (it) => Number(ownTraffic(it)?.forwards ?? false),
  },
  {
    name: 'raftwall_forwarded_packets_per_second',
    help: 'Packets that this firewall forwards, over the last 2 s',
    read: (it) => ownTraffic(it)?.packetsPerSecond ?? 0,
  },
  {
    name: 'raftwall_carried_tcp_flows',
    help: 'Replicated TCP connections of which this firewall forwarded a packet in the 30 s before its last resync',
    read: (it) => ownTraffic(it)?.tcpFlows ?? 0,
  },
  {
    name: 'raftwall_witness',
    help: '1 if this node is a witness',
    read: (it) => Number(it.witness),
  },
  {
    name: 'raftwall_trial',
    help: '1 if this node is in a trial, and is not meant to be ready',
    read: (it) => Number(it.trial === true),
  },
  {
    name: 'raftwall_quorum',
    help: '1 if this node is in contact with a quorum',
    read: (it) => Number(it.quorum),
  },
  {
    name: 'raftwall_leader',
    help: '1 if this node is the Raft leader',
    read: (it) => Number(it.role === 'leader'),
  },
  { name: 'raftwall_term', help: 'Raft term', read: (it) => it.term },
  { name: 'raftwall_commit_index', help: 'Raft commit index', read: (it) => it.commitIndex },
  {
    name: 'raftwall_applied_index',
    help: 'Log index applied to the table',
    read: (it) => it.appliedIndex,
  },
  {
    name: 'raftwall_kernel_index',
    help: 'Log index up to which the kernel is in sync',
    read: (it) => it.kernelIndex,
  },
  {
    name: 'raftwall_kernel_queued_commands',
    help: 'Commands queued for the kernel',
    read: (it) => it.kernel.queued,
  },
  {
    name: 'raftwall_kernel_entries',
    help: "Entries in the kernel's conntrack table",
    read: (it) => it.kernel.entriesInKernel ?? 0,
  },
  {
    name: 'raftwall_kernel_entries_max',
    help: "Capacity of the kernel's conntrack table; 0 means no limit",
    read: (it) => it.kernel.entriesMax ?? 0,
  },
];

interface GroupGauge {
  readonly name: string;
  readonly help: string;
  readonly read: (group: GroupStatus, status: NodeStatus) => number;
}

/** By traffic group. */
const GROUP_GAUGES: readonly GroupGauge[] = [
  {
    name: 'raftwall_active',
    help: '1 if this node is the active node of the traffic group',
    read: (it, { node }) => Number(it.active === node),
  },
  { name: 'raftwall_epoch', help: 'Epoch of the traffic group', read: (it) => it.epoch },
  {
    name: 'raftwall_group_ready',
    help: '1 if this node is ready to take over the traffic group',
    read: (it) => Number(it.local?.ready === true),
  },
  {
    name: 'raftwall_oldest_uncommitted_seconds',
    help: 'Age of the oldest captured operation that is not committed',
    read: (it) => (it.local?.capture.oldestUncommittedMs ?? 0) / 1000,
  },
  {
    name: 'raftwall_split_vip',
    help: '1 in a split brain: this node is VRRP MASTER, but another MASTER is the active node',
    read: (it) => Number(it.local?.vrrp?.splitVip === true),
  },
];

/** Adds the gauges that the status has values for; they are read when somebody scrapes. */
export function registerNodeMetrics(registry: Registry, node: Pick<AdminPort, 'status'>): void {
  for (const { name, help, read } of GAUGES) {
    new Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        this.set(read(node.status()));
      },
    });
  }
  for (const { name, help, read } of GROUP_GAUGES) {
    new Gauge({
      name,
      help,
      labelNames: ['group'],
      registers: [registry],
      collect() {
        this.reset();
        const status = node.status();
        for (const group of status.groups) this.set({ group: group.name }, read(group, status));
      },
    });
  }
  new Gauge({
    name: 'raftwall_node_info',
    help: "Always 1; member is this node's id",
    labelNames: ['member'],
    registers: [registry],
    collect() {
      this.set({ member: node.status().node }, 1);
    },
  });
  new Gauge({
    name: 'raftwall_member_reachable',
    help: '1 if the member is reachable from this node',
    labelNames: ['member'],
    registers: [registry],
    collect() {
      this.reset();
      const { node: self, members } = node.status();
      // A member that is cut off would go on to reach itself, and "nobody reaches it" could not be told.
      for (const { id, reachable } of members) {
        if (id !== self) this.set({ member: id }, Number(reachable));
      }
    },
  });
}
