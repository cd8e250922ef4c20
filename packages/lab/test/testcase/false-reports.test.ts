import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Firewall, plan } from '../../src/index.ts';
import { clientOf } from '../support/admin-client.ts';
import { LineProcess } from '../support/line-process.ts';
import { withCluster } from '../support/with-cluster.ts';

it('G7 in mode sync, two queries from one port are no unprotected flow', () => {
  const options = {
    replicationModes: { default: 'sync', syncDeadlineMs: 2000 },
    rules: { extra: ['-A FORWARD -i eth1 -p udp -j ACCEPT'] },
  };
  return withCluster(options, async ({ topology, holder }) => {
    const server = new LineProcess(topology.hostB, 'resolver', ['53']);
    const client = new LineProcess(topology.hostA, 'resolver', ['53', plan.hostB]);
    await server.line();
    expect(await client.ask('3000')).toBe(3000);
    for (const it of [client, server]) it.close();
    // A flow is counted a second after its event.
    await sleep(1_500);
    const { sync, health } = await clientOf(holder).status();
    expect(Object.entries(sync.unprotected).filter(([, flows]) => flows > 0)).toEqual([]);
    expect(sync.protected).toBeGreaterThanOrEqual(3000);
    expect(health.problems).toEqual([]);
  });
});

it('G8 a power loss of one of two firewalls is one failover, and no split brain', () =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    const movesOf = async (firewall: Firewall) =>
      (await clientOf(firewall).failovers()).filter(({ from }) => from === 'fw1');
    const cutMs = Date.now();
    const loss = fw1.powerLoss();
    const reports = new Set<string>();
    for (; Date.now() < cutMs + 6_000; await sleep(25)) {
      const text = JSON.stringify(await clientOf(fw2).status());
      for (const [report] of text.matchAll(/[^"]*split brain[^"]*/gi)) reports.add(report);
    }
    await loss;
    expect.soft([...reports]).toEqual([]);
    const move = { to: 'fw2', cause: 'node-lost' };
    const during = await movesOf(fw2);
    expect.soft(during).toMatchObject([move]);

    await fw1.powerOn();
    fw1.startRaftwall();
    fw1.startKeepalived();
    await cluster.waitReady();
    for (const firewall of [fw1, fw2]) {
      await expect.poll(() => movesOf(firewall), { timeout: 8_000 }).toMatchObject([move]);
      const [{ atMs, index }] = await movesOf(firewall);
      expect(index).toBeGreaterThan(0);
      expect(Math.abs(atMs - during[0].atMs)).toBeLessThan(100);
      const codes = async () =>
        (await clientOf(firewall).status()).health.problems.map(({ code }) => code);
      await expect.poll(codes).toEqual([]);
    }
  }));
