import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, plan, type Traffic } from '../../src/index.ts';
import { metricOf } from '../support/metric.ts';
import { type ProtocolFlow, ProtocolFlows, surviveCrash } from '../support/protocol-flows.ts';
import { withCluster } from '../support/with-cluster.ts';

/** Test machines are busy. */
const replicationModes = { default: 'sync', syncDeadlineMs: 2000 };

function open(cluster: Cluster, sessions: number): Promise<Traffic> {
  return cluster.openSessions({ sessions });
}

const unprotected = (firewall: Firewall, reason: string): Promise<number> =>
  metricOf(firewall, `raftwall_sync_unprotected_flows_total{reason="${reason}"}`);

it('holds the first reply of every protocol, over IPv4 and IPv6, with NAT and in a zone', async () => {
  const forward = '-A FORWARD -i eth1 -j ACCEPT';
  const dnat = (vip: string, to: string) => `-t nat -A PREROUTING -d ${vip} -j DNAT --to ${to}`;
  const zone = '-t raw -A PREROUTING -p sctp -j CT --zone 5';
  const rules = {
    ipv6: true,
    extra: [forward, zone, dnat(plan.virtualLeft, plan.hostB)],
    extra6: [forward, zone, dnat(plan.virtualLeft6, plan.hostB6)],
  };
  const paths = [
    [plan.hostA, plan.virtualLeft],
    [plan.hostA6, plan.virtualLeft6],
  ] as const;
  const all = (['tcp', 'udp', 'icmp', 'sctp', 'gre', 'other'] as const).flatMap((kind, at) =>
    paths.map(([source, destination]): ProtocolFlow => {
      const ports = { localPort: 21_000 + at, port: 7100 };
      return { label: `${kind} from ${source}`, kind, source, destination, ...ports };
    }),
  );
  await withCluster({ rules, replicationModes }, async (cluster) => {
    const { hostA: a, hostB: b } = cluster.topology;
    const flows = await ProtocolFlows.open({ a, b }, 7100, all);
    await flows.goOn();
    const { sync } = await cluster.holder!.raftwall.status();
    expect(sync?.protected).toBe(all.length);
    expect(Object.values(sync!.unprotected).filter((count) => count > 0)).toEqual([]);
    await surviveCrash(cluster, flows);
    flows.close();
  });
});

it.each(['SIGSTOP', 'SIGKILL'] as const)(
  'after %s, new connections wait at most 3 s and established ones go on',
  async (signal) => {
    await withCluster({ replicationModes, checksLiveness: false }, async (cluster) => {
      const active = cluster.holder!;
      const traffic = await open(cluster, 20);
      await traffic.openIdle(100, 300);
      await sleep(500);
      await traffic.mark();
      if (signal === 'SIGSTOP') active.raftwall.signal(signal);
      else await active.killDaemon();
      await sleep(5500);
      const { established, dead, connectMs } = await traffic.probe();
      expect({ established, dead }).toEqual({ established: 300, dead: 0 });
      expect(connectMs.max).toBeLessThan(3000);
      const { survived, longestGapMs } = await traffic.settle();
      expect(survived).toBe(20);
      expect(longestGapMs).toBeLessThan(700);
      if (signal === 'SIGKILL') return;
      active.raftwall.signal('SIGCONT');
      await expect.poll(() => unprotected(active, 'not-held')).toBeGreaterThan(0);
    });
  },
);

it('without a quorum connections open at once, and each is counted and shown', async () => {
  await withCluster({ replicationModes }, async (cluster) => {
    const [active, ...others] = cluster.firewalls as [Firewall, ...Firewall[]];
    await Promise.all(others.map((firewall) => firewall.powerLoss()));
    await expect.poll(async () => (await active.raftwall.status()).quorum).toBe(false);
    const traffic = await open(cluster, 0);
    await traffic.openIdle(100, 50);
    await expect.poll(() => unprotected(active, 'no-quorum')).toBe(50);
    const { established, dead, connectMs } = await traffic.probe();
    expect({ established, dead }).toEqual({ established: 50, dead: 0 });
    expect(connectMs.max).toBeLessThan(replicationModes.syncDeadlineMs / 2);
    expect(await active.raftwall.command(['status'])).toContain('50 unprotected (no-quorum 50)');
  });
});

it('an idle connection outlives the timeout of SYN_RECV, if the end of its handshake was lost', async () => {
  const sysctls = { 'net.netfilter.nf_conntrack_tcp_timeout_syn_recv': 1 };
  await withCluster({ replicationModes, sysctls }, async (cluster) => {
    const active = cluster.holder!;
    // Without update events, nothing but the first reply reaches the log.
    await active.namespace.exec('nft', [
      `add table ip quiet; add chain ip quiet first { type filter hook forward priority 1; };
       add rule ip quiet first ct state new ct event set new`,
    ]);
    const traffic = await open(cluster, 0);
    await traffic.openIdle(200);
    await sleep(300);
    await active.powerLoss();
    await traffic.stopOpening();
    const successor = await cluster.waitActive();
    await sleep(12_000);
    expect(await successor.namespace.exec('conntrack', ['-L', '-s', plan.hostA])).toContain(
      'SYN_RECV',
    );
    const { established, dead } = await traffic.probe();
    expect(established).toBeGreaterThan(20);
    expect(dead).toBe(0);
  });
});

it('a daemon that stops removes its rules, and doctor does not report them before', async () => {
  await withCluster({ replicationModes }, async ({ firewalls }) => {
    const [first, second] = firewalls as [Firewall, Firewall];
    const findings = await first.raftwall
      .command(['doctor', '--json'])
      .catch((error) => error.stdout);
    expect(findings).toContain('members.ruleset');
    expect(findings).not.toMatch(/inet raftwall|dynamic-sets/);
    await second.stopDaemon();
    expect(await second.namespace.exec('nft', ['list tables'])).not.toContain('raftwall');
  });
});

it('P4 ten reloads that remove the rules cost only the replies that are held at those instants', async () => {
  await withCluster({ replicationModes }, async (cluster) => {
    const traffic = await open(cluster, 0);
    await traffic.openIdle(100, 700);
    for (let reload = 0; reload < 10; reload += 1) {
      await cluster.holder!.namespace.exec('nft', ['delete table inet raftwall']);
      await sleep(700);
    }
    await sleep(1_500);
    const { established, dead, connectMs } = await traffic.probe();
    expect({ established, dead }).toEqual({ established: 700, dead: 0 });
    // A lost SYN-ACK is repeated after a second.
    expect(connectMs.p99).toBeLessThan(1_000);
  });
});
