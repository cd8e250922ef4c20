import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Cluster } from '../../src/index.ts';
import { metricOf } from '../support/metric.ts';
import { isGreen, waitGreen } from '../support/verdict.ts';
import { sharedCluster, withCluster } from '../support/with-cluster.ts';
import { switchMtu } from '../verdict/breakages.ts';

const statusOf = (cluster: Cluster, id: string) =>
  cluster.firewall(id).raftwall.command(['status', '--verbose']);

describe('an idle cluster', () => {
  const it = sharedCluster({ tls: true, capture: { filter: { protocols: ['tcp'] } } });

  it('is proven by an entry that no listing or count shows', async (cluster) => {
    await waitGreen(cluster);
    expect(await statusOf(cluster, 'fw3')).toMatch(
      /proof +fw2: fresh, last passed \d s ago with a delay of [\d.]+ ms/,
    );
    for (const firewall of cluster.firewalls) {
      expect(await metricOf(firewall, 'raftwall_sessions_safe')).toBe(1);
      expect(await firewall.raftwall.metrics()).toMatch(
        /raftwall_proof_age_seconds{member="fw2"} [0-4]\b/,
      );
      expect(await firewall.namespace.exec('conntrack', ['-L'])).not.toContain('127.76.50.1');
      expect((await firewall.raftwall.status()).flows).toBe(0);
    }
  });

  it('is not green when the active kernel emits no events', async (cluster) => {
    const setEvents = (value: number) =>
      cluster.holder.namespace.sysctl({ 'net.netfilter.nf_conntrack_events': value });
    await setEvents(0);
    await expect
      .poll(() => statusOf(cluster, 'fw3'), { interval: 500 })
      .toContain('the conntrack events of fw1 are lost or late');
    await setEvents(1);
    await waitGreen(cluster);
  });

  it('G1 reports an error that suggests the MTU when the link drops full-size packets', async (cluster) => {
    for (const victim of cluster.firewalls) await switchMtu(1_000)({ cluster, victim });
    await sleep(6_000);
    for (let look = 0; look < 10; look += 1, await sleep(300)) {
      const all = [...(await cluster.statuses()).values()];
      expect(all.filter(isGreen)).toEqual([]);
      expect(
        JSON.stringify(all[0].health.problems.filter((it) => it.severity === 'error')),
      ).toContain('MTU');
    }
    expect(cluster.holder.id).toBe('fw1');
  });
});

it('M11: a standby whose proof keeps failing is not ready, and still takes over', () =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const [master, standby] = cluster.firewalls;
    const traffic = await cluster.openSessions({ sessions: 5 });
    await standby.namespace.sysctl({ 'net.netfilter.nf_conntrack_events': 0 });
    await expect
      .poll(() => standby.raftwall.status(), { timeout: 25_000, interval: 500 })
      .toMatchObject({ ready: false, notReadyReason: expect.stringContaining('proof') });
    expect(cluster.holder).toBe(master);
    await master.powerLoss();
    await traffic.mark();
    await cluster.waitTakeover(master);
    await traffic.assertSurvival();
  }));

it('G1 replication goes on with member interfaces at MTU 9000 and their switch at 1500', async () => {
  const jumbo = async ({ firewalls }: Cluster) => {
    for (const { namespace } of firewalls)
      await namespace.ip(['link set eth2 mtu 9000 gso_max_segs 1']);
  };
  const scenario = async (cluster: Cluster) => {
    const arrivals = await cluster.keepOpening();
    const burst = await cluster.openSessions({ sessions: 300, intervalMs: 500 });
    await sleep(2_500);
    await waitGreen(cluster);
    const [master, cutMs] = [cluster.holder, Date.now()];
    await master.powerLoss();
    await burst.mark();
    await cluster.waitTakeover(master);
    await burst.assertSurvival();
    const { dead } = await arrivals.settle();
    expect(dead.filter((it) => it.establishedAtMs < cutMs - 1_000)).toEqual([]);
  };
  await withCluster({ tls: true }, scenario, jumbo);
});
