import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { withMachines } from '../support/with-cluster.ts';
import { DEPLOY, Monitor } from './monitor.ts';
import { rules, WatchedSite } from './watched-site.ts';

/** The longest wait of an alert that a missing member could raise, a scrape, and the wait of Alertmanager. */
const ALERTS_MS = 120_000 + 15_000 + 30_000;
const TEST_MS = 600_000;
const patiently = { timeout: 90_000, interval: 3_000 };

/** The clusters edge and core have the same member names, and share a Prometheus. */
function withTwoClusters(orders, scenario) {
  const [edgeOptions, coreOptions] = orders.map((it) => ({ firewalls: it.length, rules }));
  return withMachines(edgeOptions, (first) =>
    withMachines(coreOptions, async (second) => {
      const monitor = await Monitor.create(first);
      const [edge, core] = [
        new WatchedSite(first, monitor, 1),
        new WatchedSite(second, monitor, 2),
      ];
      const tokens = await Promise.all([
        edge.form('edge', orders[0]),
        core.form('core', orders[1]),
      ]);
      await monitor.startAlertmanager();
      monitor.startPrometheus(tokens);
      await expect
        .poll(() => monitor.query('raftwall:member_seen:timestamp'), patiently)
        .toHaveLength(orders.flat().length);
      await scenario({ monitor, edge, core });
    }),
  );
}

/** Every alert that has fired in Prometheus, inhibited or not. */
async function firedAlerts(monitor) {
  const all = await monitor.query('max_over_time(ALERTS{alertstate="firing"}[1h])');
  return all.map((it) => `${it.cluster} ${it.alertname} ${it.member}`).sort();
}

/** Waits until all members are scraped again, maintenance silences nothing, and no other alert is even pending. */
async function expectCalm(monitor, lasting = 'none') {
  const unrest = `up == 0 or raftwall:maintenance or ALERTS{alertname!~"${lasting}"}`;
  await expect.poll(() => monitor.query(unrest), { ...patiently, timeout: 200_000 }).toEqual([]);
  await sleep(16_000);
  expect(await monitor.query(unrest)).toEqual([]);
}

/** What a panel of the Grafana dashboard shows, by target. */
async function panel(monitor, title, cluster) {
  const { panels } = JSON.parse(readFileSync(join(DEPLOY, 'grafana/raftwall.json'), 'utf8'));
  const [{ expr }] = panels.find((it) => it.title === title).targets;
  const series = await monitor.query(
    expr.replaceAll('$job', 'raftwall').replaceAll('$cluster', cluster),
  );
  return Object.fromEntries(series.map(({ instance, value }) => [instance, value]));
}

it(
  'a drained reboot sends no notification, and a dead standby of the same name sends one',
  () =>
    withTwoClusters(
      [
        [1, 2],
        [2, 1],
      ],
      async ({ monitor, edge, core }) => {
        const traffic = await edge.cluster.openSessions({ sessions: 20 });
        const arrivals = await edge.cluster.keepOpening({ perSecond: 2 });
        await core.cluster.keepOpening({ perSecond: 2 });
        await core.cutPower(1);
        await edge.machine(1).raftwall('drain', '--for', '10m');
        // As an upgrade of the package before the reboot does.
        await edge.machine(1).systemctl('restart', 'raftwalld');
        await expect
          .poll(() => edge.machine(1).status(), patiently)
          .toMatchObject({ quorum: true, notReadyReason: expect.stringContaining('drained') });
        await edge.shutDown(1);
        await sleep(ALERTS_MS);
        const { health } = await edge.machine(2).status();
        expect(health).toMatchObject({
          severity: 'warning',
          planned: [{ kind: 'maintenance', member: 'fw1' }],
        });

        await Promise.all([edge.boot(1), core.boot(1)]);
        await edge.expectMaster(1);
        await Promise.all([edge.expectHealthy(2), core.expectHealthy(2)]);
        await expectCalm(monitor);
        expect(await firedAlerts(monitor)).toEqual(['core RaftwallDown fw1']);
        expect(monitor.notifications).toMatchObject([
          [
            {
              labels: {
                alertname: 'RaftwallDown',
                cluster: 'core',
                member: 'fw1',
                severity: 'critical',
              },
              annotations: {
                summary: 'core: raftwalld does not answer on fw1',
                runbook_url:
                  'file:///usr/share/doc/raftwall/operations/troubleshooting.md#raftwalldown',
              },
            },
          ],
        ]);
        await traffic.assertSurvival();
        expect((await arrivals.settle()).dead).toEqual([]);
      },
    ),
  TEST_MS,
);

it(
  'a failover sends one notification, with and without a quorum, and its failback sends none',
  () =>
    withTwoClusters(
      [
        [1, 2],
        [1, 2, 3],
      ],
      async ({ monitor, edge, core }) => {
        const traffic = await edge.cluster.openSessions({ sessions: 20 });
        for (const { cluster } of [edge, core]) await cluster.keepOpening({ perSecond: 2 });
        await sleep(2_000);
        await Promise.all([edge.cutPower(1), core.machine(1).systemctl('stop', 'keepalived')]);
        await sleep(ALERTS_MS);
        const notified = () =>
          monitor.notifications
            .map((alerts) => alerts.map(({ labels }) => labels))
            .sort(([a], [b]) => a.cluster.localeCompare(b.cluster));
        const failover = { alertname: 'RaftwallFailover', member: 'fw1', to: 'fw2' };
        const expected = [
          [{ ...failover, cluster: 'core', cause: 'keepalived-stopped' }],
          [{ ...failover, cluster: 'edge', cause: 'node-lost' }],
        ];
        expect(notified()).toMatchObject(expected);
        expect(await panel(monitor, 'Active node', 'edge')).toEqual({ [edge.instance(2)]: '1' });
        expect(await panel(monitor, 'Active node', 'core')).toEqual({ [core.instance(2)]: '1' });
        expect(await panel(monitor, 'Leader', 'edge')).toEqual({});
        expect(Object.keys(await panel(monitor, 'Leader', 'core'))).toHaveLength(1);
        expect(await panel(monitor, 'Ready', 'edge')).toMatchObject({ [edge.instance(1)]: '0' });

        await Promise.all([edge.boot(1), core.machine(1).systemctl('start', 'keepalived')]);
        await Promise.all([edge.expectMaster(1), core.expectMaster(1)]);
        await Promise.all([edge.expectHealthy(2), core.expectHealthy(2)]);
        await sleep(30_000);
        await expectCalm(monitor, 'RaftwallFailover');
        expect(await firedAlerts(monitor)).toEqual([
          'core RaftwallFailover fw1',
          'core RaftwallProblem fw1',
          'edge RaftwallDown fw1',
          'edge RaftwallFailover fw1',
        ]);
        expect(notified()).toMatchObject(expected);
        await traffic.assertSurvival();
      },
    ),
  TEST_MS,
);

it('each inhibit rule holds its effect back, and only in its own cluster', () =>
  withMachines({ firewalls: 1 }, async (site) => {
    const monitor = await Monitor.create(site);
    await monitor.startAlertmanager();
    const cases = [
      ['Failover', 'NotReady'],
      ['SplitVip', 'Failover', { cause: 'split-brain' }],
      ['NoQuorum', 'MemberUnreachable'],
      ['DiskSlow', 'CommitSlow'],
      ['LoopLate', 'KernelLag'],
      ['TableFull', 'CoverageLow'],
      ['NotReady', 'KernelLag'],
      ['Problem', 'KernelNearlyFull', { code: 'kernel-nearly-full' }],
      ['Problem', 'Overruns', { code: 'events-lost' }],
    ];
    const expected = [];
    for (const [at, [cause, effect, more]] of cases.entries()) {
      const alert = (name, cluster) => ({
        alertname: `Raftwall${name}`,
        job: 'raftwall',
        cluster,
        member: 'fw1',
        ...more,
      });
      const shown = [alert(cause, `site${at}`), alert(effect, `other${at}`)];
      for (const labels of [...shown, alert(effect, `site${at}`)]) await monitor.raise(labels);
      expected.push(...shown);
    }
    await expect.poll(() => monitor.uninhibited()).toHaveLength(expected.length);
    expect(await monitor.uninhibited()).toEqual(expect.arrayContaining(expected));
  }));
