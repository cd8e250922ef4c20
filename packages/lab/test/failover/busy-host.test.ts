import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { breakableCluster, breakInside } from '../../src/faults/injected-faults-file.ts';
import { type Cluster, type Firewall, plan } from '../../src/index.ts';
import { boot, cutPower, randomNat } from '../restore/blackout.ts';
import { LineProcess } from '../support/line-process.ts';
import { withCluster } from '../support/with-cluster.ts';

const [SOURCE_PORTS, SERVER_PORTS, PER_SECOND] = [5, 16_000, 8_000];
const FLOWS = SOURCE_PORTS * SERVER_PORTS;
const site = {
  rules: { extra: [randomNat, '-A FORWARD -i eth1 -p udp -j ACCEPT'] },
  sysctls: { 'net.netfilter.nf_conntrack_udp_timeout': 300 },
};

/** As a scanner or a DHT client does, host A opens its flows from a few sockets. @returns the function that ends it */
async function startBusyHost({ topology }: Cluster): Promise<() => void> {
  const ports = ['20000', `${SERVER_PORTS}`];
  const server = new LineProcess(topology.hostB, 'udp-storm', ['answer', ...ports]);
  await server.line();
  const load = [plan.hostB, `${SOURCE_PORTS}`, `${PER_SECOND}`];
  const client = new LineProcess(topology.hostA, 'udp-storm', ['send', ...ports, ...load]);
  await client.line();
  return () => {
    client.close();
    server.close();
  };
}

async function answeredFlows({ namespace }: Firewall): Promise<number> {
  const script = 'conntrack -L -p udp | grep -v UNREPLIED | wc -l';
  return Number(await namespace.exec('sh', ['-c', script]));
}

async function openBusyFlows(cluster: Cluster): Promise<void> {
  const stop = await startBusyHost(cluster);
  await sleep((1_000 * FLOWS) / PER_SECOND);
  await expect.poll(() => answeredFlows(cluster.holder), { timeout: 60_000 }).toBe(FLOWS);
  stop();
}

it('the standbys keep up with a host that has thousands of random NAT ports for each source port', () =>
  withCluster(site, async (cluster) => {
    const [active, ...standbys] = cluster.firewalls;
    await openBusyFlows(cluster);
    await sleep(5_000);
    const traffic = await cluster.openSessions({ sessions: 10 });
    await traffic.openIdle(25);
    await sleep(5_000);
    for (const standby of standbys) {
      expect(await answeredFlows(standby)).toBe(FLOWS);
      expect(await standby.raftwall.status()).toMatchObject({ ready: true });
    }
    await active.powerLoss();
    await traffic.assertSurvival();
  }));

it("a restore has such a host's flows in the kernel before keepalived starts", () =>
  withCluster({ ...site, firewalls: 1 }, async (cluster) => {
    const [fw1] = cluster.firewalls;
    await openBusyFlows(cluster);
    const traffic = await cluster.openSessions({ sessions: 10 });
    await sleep(3_000);
    const { flows } = await fw1.raftwall.status();
    expect(flows).toBeGreaterThan(FLOWS);
    await cutPower(cluster);
    expect((await boot(fw1)).restore).toMatchObject({ outcome: 'restored', flows });
    await traffic.assertSurvival(60_000);
  }));

it('V2 a standby with a slow kernel is not ready, and has the new sessions before its backlog', () =>
  withCluster({ ...site, ...breakableCluster, firewalls: 2 }, async (cluster) => {
    const [active, standby] = cluster.firewalls;
    const repair = breakInside(standby, { applierDelayMs: 150 });
    await startBusyHost(cluster);
    await sleep(6_000);
    const traffic = await cluster.openSessions({ sessions: 10 });
    await sleep(2_000);
    expect(await standby.kernelFlowCount()).toBeLessThan(FLOWS / 2);
    expect(await standby.raftwall.status()).toMatchObject({ ready: false });
    expect((await active.raftwall.status()).health.sessionsSafe).toBe(false);
    await active.powerLoss();
    await traffic.assertSurvival();
    repair();
  }));
