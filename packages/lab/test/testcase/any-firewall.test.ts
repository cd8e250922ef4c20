import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, plan, waitFor } from '../../src/index.ts';
import { expectVerified } from '../support/churn.ts';
import { LineProcess } from '../support/line-process.ts';
import { metricOf } from '../support/metric.ts';
import { admitNoNewFlows, ProtocolFlows } from '../support/protocol-flows.ts';
import { route } from '../support/routes.ts';
import { withCluster } from '../support/with-cluster.ts';

const PORT = 7100;
const UDP_SECONDS = 6;
const fromInside = ['-A FORWARD -i eth1 -j ACCEPT -m state --state NEW,ESTABLISHED ! -p tcp'];
const options = {
  rules: { ipv6: true, extra: fromInside, extra6: fromInside },
  sysctls: {
    'net.netfilter.nf_conntrack_udp_timeout': UDP_SECONDS,
    'net.netfilter.nf_conntrack_udp_timeout_stream': UDP_SECONDS,
  },
};

async function open(cluster: Cluster) {
  const hosts = { a: cluster.topology.hostA, b: cluster.topology.hostB };
  const ends = [
    [plan.hostA, plan.hostB],
    [plan.hostA6, plan.hostB6],
  ] as const;
  const specs = ends.flatMap(([source, destination]) =>
    (['tcp', 'udp', 'icmp'] as const).map((kind) => ({
      ...{ label: `${kind} ${source}`, kind, source, destination },
      ...{ localPort: 4_000, port: PORT },
    })),
  );
  const flows = await ProtocolFlows.open(hosts, PORT, specs);
  const traffic = await cluster.openSessions({ sessions: 50 });
  const expectAllGoOn = async (): Promise<void> => {
    await traffic.assertSurvival();
    await flows.goOn();
  };
  return { expectAllGoOn, close: () => traffic.close().finally(() => flows.close()) };
}

function expectStates(firewalls: readonly Firewall[], port: string, state: RegExp) {
  return waitFor(`each kernel has ${state}`, async () => {
    for (const { namespace } of firewalls) {
      const entries = await namespace.exec('conntrack', ['-L', '-p', 'tcp', '--sport', port]);
      expect(entries).toMatch(state);
    }
    return true;
  });
}

it('sessions that pass a standby are replicated, outlive its resyncs, and survive its crash', () =>
  withCluster(options, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
    expect(await cluster.waitActive()).toBe(fw1);
    await route(cluster, fw2, fw2);
    const sessions = await open(cluster);
    await admitNoNewFlows(cluster);
    // A standby cleans its kernel after ten seconds, and the active node sees no packet that renews the UDP flows.
    await sleep(25_000);
    await fw2.raftwall.command(['-R']);
    await sessions.expectAllGoOn();
    await expectVerified(cluster);
    await fw2.powerLoss();
    await route(cluster, fw3, fw3);
    await sessions.expectAllGoOn();
    await fw1.powerLoss();
    await sessions.expectAllGoOn();
    await sessions.close();
  }));

it('an idle connection on asymmetric paths outlives the short timeout that each kernel gives it', () => {
  const sysctls = {
    'net.netfilter.nf_conntrack_tcp_timeout_max_retrans': 15,
    'net.netfilter.nf_conntrack_tcp_timeout_unacknowledged': 15,
  };
  return withCluster({ sysctls, replicationModes: { asymmetric: true } }, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
    expect(await cluster.waitActive()).toBe(fw1);
    await route(cluster, fw1, fw2);
    const hosts = { a: cluster.topology.hostA, b: cluster.topology.hostB };
    const ends = { source: plan.hostA, destination: plan.hostB, localPort: 4_000, port: PORT };
    const flows = await ProtocolFlows.open(hosts, PORT, [{ label: 'idle', kind: 'tcp', ...ends }]);
    await flows.send('none');
    await sleep(25_000);
    await flows.send('all');
    await flows.goOn();
    flows.close();
  });
});

it('on asymmetric paths, a connection that reuses the port of a half-closed one is established in every kernel', () =>
  withCluster({ replicationModes: { asymmetric: true } }, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
    const { hostA, hostB } = cluster.topology;
    // The server aborts after the client's FIN, and its RST is lost. The client then forgets the connection.
    await hostB.exec('iptables', '-A OUTPUT -p tcp --tcp-flags RST RST -j DROP'.split(' '));
    await hostA.sysctl({ 'net.ipv4.tcp_max_tw_buckets': 0, 'net.ipv4.tcp_fin_timeout': 1 });
    await new LineProcess(hostB, 'reused-port-server', [String(PORT)]).line();
    for (const [out, back] of [
      [fw1, fw2],
      [fw2, fw1],
      [fw2, fw3],
    ] as const) {
      await route(cluster, out, back);
      const port = `40${out.index}${back.index}`;
      const client = new LineProcess(hostA, 'reused-port-client', [plan.hostB, `${PORT}`, port]);
      await client.ask('connect');
      await expectStates(cluster.firewalls, port, /ESTABLISHED/);
      await client.ask('close');
      await expectStates(cluster.firewalls, port, /FIN_WAIT|CLOSE_WAIT/);
      await waitFor('the client has forgotten the connection', async () => {
        return (await hostA.exec('ss', ['-Htan', `sport = :${port}`])) === '' || null;
      });
      await sleep(200);
      await client.ask('connect');
      await expectStates(cluster.firewalls, port, /ESTABLISHED/);
      await client.ask('echo');
    }
  }));

it('a connection that reuses a port, and whose lost first SYN has passed a standby, survives there', () =>
  withCluster({}, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
    const { hostA, hostB } = cluster.topology;
    expect(await cluster.waitActive()).toBe(fw1);
    await new LineProcess(hostB, 'reused-port-server', [String(PORT)]).line();
    const port = '4012';
    const client = new LineProcess(hostA, 'reused-port-client', [plan.hostB, `${PORT}`, port]);
    await client.ask('connect');
    await client.ask('close');
    await expectStates(cluster.firewalls, port, /CLOSE /);
    await route(cluster, fw2, fw1);
    await hostB.exec('iptables', '-A INPUT -p tcp --syn -j DROP'.split(' '));
    const connected = client.ask('connect');
    await expectStates([fw2], port, /SYN_SENT/);
    await route(cluster, fw1, fw1);
    await hostB.exec('iptables', ['-F', 'INPUT']);
    await connected;
    await expectStates(cluster.firewalls, port, /ESTABLISHED/);
    await admitNoNewFlows(cluster);
    await fw1.powerLoss();
    await route(cluster, fw2, fw2);
    await client.ask('echo');
  }));

it.each(['fw1', 'fw2'])(
  'with asymmetric paths, sessions open without a retransmission, and survive the crash of %s',
  (loser) =>
    withCluster({ ...options, replicationModes: { asymmetric: true } }, async (cluster) => {
      const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
      expect(await cluster.waitActive()).toBe(fw1);
      await route(cluster, fw1, fw2);
      const sessions = await open(cluster);
      // The data thread's thread passes its counts on in batches.
      await expect
        .poll(() => metricOf(fw2, 'raftwall_asymmetric_fetched_flows_total'))
        .toBeGreaterThan(53);
      for (const firewall of cluster.firewalls) {
        expect(await firewall.invalidCounters()).toMatchObject({ forward: 0 });
      }
      await admitNoNewFlows(cluster);
      await sessions.expectAllGoOn();
      await expectVerified(cluster);
      await cluster.firewall(loser).powerLoss();
      await route(cluster, loser === 'fw1' ? fw3 : fw1, loser === 'fw2' ? fw3 : fw2);
      await sessions.expectAllGoOn();
      await sessions.close();
    }),
);
