import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, firewallAddresses, plan } from '../../src/index.ts';
import { LineProcess } from '../support/line-process.ts';
import { route } from '../support/routes.ts';
import { withCluster } from '../support/with-cluster.ts';

const PORT = 7_110;
const SESSIONS = 120;
const options = {
  rules: {
    extra: [`-A FORWARD -i eth1 -p tcp --dport ${PORT} -m state --state NEW,ESTABLISHED -j ACCEPT`],
  },
  replicationModes: { asymmetric: true },
};

async function setNat({ firewalls }: Cluster, hasSnat: boolean): Promise<void> {
  for (const { namespace, index } of firewalls) {
    const ports = `${16_000 * index}-${16_000 * index + 15_999}`;
    const action = hasSnat ? `SNAT --to-source ${plan.virtualRight}:${ports}` : 'ACCEPT';
    const rule = `-t nat -R POSTROUTING 1 -o eth0 -p tcp -j ${action}`;
    await namespace.exec('iptables', rule.split(' '));
  }
}

/** The server's view: the NAT port, or without NAT the client's. */
async function serverPorts({ topology }: Cluster): Promise<Set<string>> {
  const sockets = await topology.hostB.exec('ss', ['-Htn', `sport = :${PORT}`]);
  return new Set(sockets.match(/\d+(?= *$)/gm));
}

/** The entries that are missing, or would expire while their connection is idle, or have a dead connection's NAT port. */
async function wrongEntries(cluster: Cluster, ports: readonly number[]): Promise<string[]> {
  const live = await serverPorts(cluster);
  const wrong: string[] = [];
  for (const { id, namespace } of cluster.firewalls) {
    const lines = (await namespace.exec('conntrack', ['-L', '-p', 'tcp'])).split('\n');
    for (const port of ports) {
      const entry = lines.find((it) => it.includes(` sport=${port} dport=${PORT} `)) ?? '';
      const natPort = new RegExp(`ESTABLISHED .* sport=${PORT} dport=(\\d+)`).exec(entry)?.[1];
      if (!live.has(natPort ?? '')) wrong.push(`${id}, port ${port}: ${entry}`);
    }
  }
  return wrong;
}

it.each([
  ['without NAT', false],
  ['with SNAT', true],
])('on asymmetric paths %s, a connection stays that reuses a port at once', (_, hasSnat) =>
  withCluster(options, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
    const { hostA, hostB } = cluster.topology;
    expect(await cluster.waitActive()).toBe(fw1);
    await setNat(cluster, hasSnat);
    await hostA.sysctl({ 'net.ipv4.tcp_max_tw_buckets': 0 });
    await new LineProcess(hostB, 'hasty-server', [`${PORT}`]).line();
    const client = new LineProcess(hostA, 'hasty-client', [plan.hostB, `${PORT}`]);
    const paths = [
      [fw1, fw2],
      [fw2, fw3],
      [fw2, fw1],
      [fw3, fw3],
    ] as const;
    for (const [at, [out, back]] of paths.entries()) {
      await route(cluster, out, back, 4);
      await hostB.ip([`route replace ${plan.hostA} via ${firewallAddresses(back.index).right}`]);
      const ports = await client.ask<number[]>(`open ${10_000 + at * SESSIONS} ${SESSIONS}`);
      expect(ports).toHaveLength(SESSIONS);
      // Late reports and commits of the earlier connections would do their damage in this time.
      await sleep(1_500);
      expect(await wrongEntries(cluster, ports), `${out.id} and ${back.id}`).toEqual([]);
      expect(await client.ask('echo')).toEqual(ports);
    }
  }),
);

it('on asymmetric paths, a connection opens although the server has an earlier one with its NAT port', () =>
  withCluster(options, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
    const { hostA, hostB } = cluster.topology;
    await new LineProcess(hostB, 'hasty-server', [`${PORT}`]).line();
    const connectFrom = (port: number) =>
      new LineProcess(hostA, 'reused-port-client', [plan.hostB, `${PORT}`, `${port}`]).ask(
        'connect',
      );
    // The first path shows what a single firewall does.
    const paths = [
      [fw1, fw1],
      [fw1, fw2],
      [fw2, fw3],
      [fw2, fw1],
    ] as const;
    for (const [at, [out, back]] of paths.entries()) {
      const rule = `-t nat -R POSTROUTING 1 -o eth0 -p tcp -j SNAT --to-source ${plan.virtualRight}:${20_000 + at}`;
      for (const { namespace } of cluster.firewalls)
        await namespace.exec('iptables', rule.split(' '));
      await route(cluster, out, back, 4);
      await connectFrom(10_000 + at);
      await fw1.raftwall.command(['flows', 'delete', '--proto', 'tcp', '--dport', `${PORT}`]);

      expect(await connectFrom(11_000 + at), `${out.id} and ${back.id}`).toBe(true);
    }
  }));
