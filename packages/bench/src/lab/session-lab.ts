import { type Namespace, plan } from '@raftwall/lab';
import { isRaftwall, type Options, type Side } from '../benchmark.ts';
import { AskedProcess } from '../load/asked-process.ts';
import { sides } from '../load/packet-plan.ts';
import type { SessionsAnswer, SessionsRequest } from '../load/sessions-process.ts';
import { Lab, namespaceOf } from './lab.ts';
import { prefer } from './launcher.ts';

export type SessionEnds = AskedProcess<SessionsRequest, SessionsAnswer>;

/** keepalived's priority beside a ready raftwalld. The priority is part of a standby's wait, so conntrackd gets the same. */
const readyPriority = 140;

/** Starts a pair with clients behind host A and servers behind host B. Their packets take the wires and the VIPs. */
export function useSessionLab<Value>(
  side: Side,
  options: Options,
  work: (lab: Lab, ends: SessionEnds) => Promise<Value>,
): Promise<Value> {
  const snat = `-A POSTROUTING -t nat -s ${sides.clients.prefix} -j SNAT --to ${plan.virtualRight}`;
  const cluster = { firewalls: 2, rules: { extra: [snat] } };
  return Lab.use(side, { ...options, cluster, prepare: addRoutes }, async (lab) => {
    const { firewalls, topology } = lab.cluster;
    for (const it of isRaftwall(side) ? [] : firewalls) {
      it.startKeepalived(readyPriority);
      await it.keepalived.waitForState(it === lab.active ? 'MASTER' : 'BACKUP');
    }
    const hosts = [topology.hostA, topology.hostB].map((namespace) => namespaceOf({ namespace }));
    const ends: SessionEnds = new AskedProcess('sessions-process.js', [
      plan.virtualRight,
      ...hosts,
    ]);
    try {
      for (const pid of [ends.pid, ...firewalls.flatMap((it) => it.keepalived.pids)]) prefer(pid);
      return await work(lab, ends);
    } finally {
      await ends.end();
    }
  });
}

async function addRoutes({ cluster }: Lab): Promise<void> {
  await addNetwork(cluster.topology.hostA, 'clients');
  await addNetwork(cluster.topology.hostB, 'servers');
  for (const { namespace } of cluster.firewalls) {
    await namespace.sysctl({ 'net.netfilter.nf_conntrack_checksum': 0 });
    await namespace.ip([
      `route add ${sides.clients.prefix} via ${plan.hostA}`,
      `route add ${sides.servers.prefix} via ${plan.hostB}`,
    ]);
  }
}

async function addNetwork(host: Namespace, name: keyof typeof sides): Promise<void> {
  const { device, prefix } = sides[name];
  await host.sysctl({ 'net.ipv4.ip_forward': 1 });
  await host.ip([
    `tuntap add ${device} mode tun`,
    `link set ${device} up`,
    `route add ${prefix} dev ${device}`,
  ]);
}
