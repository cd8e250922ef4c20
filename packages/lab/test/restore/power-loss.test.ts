import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Arrivals, RoutedSite, routedPlan } from '../../src/index.ts';
import { Sessions } from '../support/sessions.ts';
import { withCluster, withMachines } from '../support/with-cluster.ts';
import { boot, cutPower, expectHealthy, randomNat } from './blackout.ts';

const OUTAGE_MS = 30_000;
/** TCP has backed off to a retransmission every 26 or 52 s. */
const RETRY_MS = 90_000;

/** Idle connections open until 2 s before the power fails. */
async function openIdle(traffic) {
  await traffic.openIdle(25);
  await sleep(2_000);
  await traffic.stopOpening();
  await sleep(2_000);
}

async function expectIdleAlive(traffic) {
  const { established, dead } = await traffic.probe();
  expect(established).toBeGreaterThan(30);
  expect(dead).toBe(0);
}

// The sessions are checked after each step of the order.
it.each([
  { name: 'one firewall', firewalls: 1, order: [['fw1']] },
  { name: 'a pair, the standby alone at first', firewalls: 2, order: [['fw2'], ['fw1']] },
  {
    name: 'a pair with a witness',
    firewalls: 2,
    witness: true,
    order: [['fw1'], ['witness'], ['fw2']],
  },
  { name: 'three, one by one', firewalls: 3, order: [['fw3'], ['fw1'], ['fw2']] },
  {
    name: 'three together, in the mode strict',
    firewalls: 3,
    mode: 'strict',
    order: [['fw1', 'fw2', 'fw3']],
  },
])('every session survives 30 s without power: $name', ({ order, name: _, ...size }) =>
  withCluster({ ...size, rules: { extra: [randomNat] } }, async (cluster) => {
    const { hostA: a, hostB: b } = cluster.topology;
    const sessions = await Sessions.open(cluster, { sessions: 50 });
    const { traffic, ssh } = sessions;
    await traffic.visit(10);
    await openIdle(traffic);
    await cutPower(cluster);
    await sleep(OUTAGE_MS);
    let arrivals: Arrivals | undefined;
    for (const ids of order) {
      const start = (id) =>
        id === 'witness' ? cluster.witness.start() : boot(cluster.firewall(id));
      const [status] = await Promise.all(ids.map(start));
      ssh.mark();
      await traffic.assertSurvival(RETRY_MS);
      expect(await ssh.settle(RETRY_MS)).toMatchObject({ survived: true });
      if (arrivals) continue;
      expect(status.restore).toMatchObject({ outcome: 'restored' });
      await expectIdleAlive(traffic);
      expect(await cluster.holder.raftwall.command(['failovers'])).toMatch(
        /flows were restored from disk/,
      );
      arrivals = await Arrivals.start({ a, b }, { perSecond: 10 });
    }
    await expectHealthy(cluster);
    await traffic.assertSurvival(RETRY_MS);
    expect((await arrivals.settle()).dead).toEqual([]);
    if (order.length > 1) expect(cluster.holder.id).toBe(order[0][0]);
    expect(await cluster.firewalls[0].raftwall.command(['failovers'])).toMatch(/outage of 3\d s/);
    await sessions.close();
  }),
);

it.each([{ steering: false }, { steering: true }])(
  'sessions survive behind ECMP routers, with one firewall and then with both; steering: $steering',
  ({ steering }) => {
    const options = { firewalls: 2, config: 'bird-ecmp', snat: true, steering } as const;
    return withMachines(RoutedSite.clusterOptions(options), async (cluster) => {
      const site = await RoutedSite.start(cluster, options);
      const [fw1, fw2] = cluster.firewalls;
      await site.waitRoutes([fw1, fw2]);
      const host = routedPlan.outside.host[0];
      const traffic = await site.cluster.openSessions({ sessions: 50, host });
      await openIdle(traffic);
      await cutPower(cluster);
      await sleep(3_000);
      await site.reboot(fw2);
      await traffic.assertSurvival(RETRY_MS);
      await expectIdleAlive(traffic);
      const later = await site.cluster.openSessions({ sessions: 20, host, echoPort: 7_077 });
      await site.reboot(fw1);
      await cluster.waitReady();
      await site.waitRoutes([fw1, fw2]);
      for (const it of [traffic, later]) await it.assertSurvival(RETRY_MS);
    });
  },
);
