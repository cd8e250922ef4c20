import { type Firewall, plan } from '@raftwall/lab';
import type { ConntrackEntry } from '@raftwall/netlink';
import { isRaftwall, type Side } from '../benchmark.ts';
import { AskedProcess } from '../load/asked-process.ts';
import { dumpFlows, type FlowSet } from '../load/flow-set.ts';
import {
  flowOf,
  type PacketAnswer,
  type PacketLoad,
  type PacketRequest,
  scripts,
  sides,
} from '../load/packet-plan.ts';
import { Lab, type LabOptions, namespaceOf } from './lab.ts';
import { prefer, setRealTime } from './launcher.ts';

export type PacketSource = AskedProcess<PacketRequest, PacketAnswer>;

export const shortTimeWait = {
  'net.netfilter.nf_conntrack_events': 1,
  'net.netfilter.nf_conntrack_tcp_timeout_time_wait': 1,
} as const;

const extra = [
  `-A FORWARD -i ${sides.clients.device} -m state --state NEW,ESTABLISHED -j ACCEPT`,
  `-A FORWARD -i ${sides.servers.device} -m state --state ESTABLISHED -j ACCEPT`,
  `-A POSTROUTING -t nat -o ${sides.servers.device} -j SNAT --to ${plan.virtualRight}`,
];

/** Starts a lab whose active firewall has a source of packets. The source is ready before the daemons start. */
export async function usePacketLab<Value>(
  side: Side,
  options: LabOptions,
  work: (lab: Lab, source: PacketSource) => Promise<Value>,
): Promise<Value> {
  let source: PacketSource | undefined;
  const prepare = async ({ active, cluster }: Lab): Promise<void> => {
    await Promise.all(cluster.firewalls.map((it) => addDevices(it, it === active)));
    source = new AskedProcess('packets-process.js', [plan.virtualRight], active.namespace.name);
    await source.ask({ kind: 'run', loads: [{ kind: 'dns', perSecond: 1 }], seconds: 0 });
  };
  const cluster = { ...options.cluster, rules: { extra } };
  try {
    return await Lab.use(side, { ...options, cluster, prepare, needsVips: true }, (lab) =>
      work(lab, source!),
    );
  } finally {
    await source?.end();
  }
}

/** A daemon cannot slow real packets down. If it could interrupt the source, it would wake for each event, and never read several at once. */
export function preferSource(source: PacketSource, lab: Lab, side: Side): void {
  // conntrackd gives itself the highest priority.
  if (!isRaftwall(side)) for (const pid of lab.pids) setRealTime(pid, 98);
  setRealTime(source.pid, 99);
  for (const pid of lab.cluster.firewalls.flatMap((it) => it.keepalived.pids)) prefer(pid);
}

/** The flows of this kind that have these status bits. */
export function flowsOf(
  firewall: Firewall,
  kind: PacketLoad['kind'],
  bits: number,
): Promise<FlowSet> {
  const matches = ({ originalL4, status }: ConntrackEntry): boolean =>
    (originalL4 & 0xffff) === scripts[kind].port && (status & bits) === bits;
  return dumpFlows(namespaceOf(firewall), (it) =>
    matches(it) ? flowOf(it.originalSource[3]!, it.originalL4 >>> 16) : -1,
  );
}

/** A tun device without a process has no carrier, which is a failed port to the path checks. An empty bridge has one. */
async function addDevices({ namespace }: Firewall, hasSource: boolean): Promise<void> {
  await namespace.sysctl({ 'net.netfilter.nf_conntrack_checksum': 0 });
  await namespace.ip(
    Object.values(sides).flatMap(({ device, prefix }) => [
      hasSource ? `tuntap add ${device} mode tun` : `link add ${device} type bridge`,
      `link set ${device} up`,
      `route add ${prefix} dev ${device}`,
    ]),
  );
}
