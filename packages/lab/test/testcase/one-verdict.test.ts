import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan } from '../../src/index.ts';
import { cutPower } from '../restore/blackout.ts';
import { diagnose } from '../support/doctor.ts';
import { statusesDuring } from '../support/health-poll.ts';
import { metricOf } from '../support/metric.ts';
import { waitGreen } from '../support/verdict.ts';
import { withCluster } from '../support/with-cluster.ts';

/** The lab's own rule has one client, whose ports cannot overlap. */
const sharedNat = `-t nat -I POSTROUTING -s 192.168.0.0/24 -o eth0 -j SNAT --to ${plan.virtualRight}`;

it('V1 status, doctor and the metric agree that masqueraded sessions are not safe', () =>
  withCluster(
    { rules: { extra: [`-t nat -I POSTROUTING -s ${plan.hostA} -j MASQUERADE`] } },
    async (cluster) => {
      const traffic = await cluster.openSessions({ sessions: 10 });
      const loss = expect.objectContaining({ code: 'flows-not-replicated', severity: 'error' });
      expect((await diagnose(cluster, cluster.holder)).findings).toContainEqual(loss);
      for (const firewall of cluster.firewalls) {
        await expect
          .poll(async () => (await firewall.raftwall.status()).health, { timeout: 10_000 })
          .toMatchObject({
            summary: expect.stringContaining(' 0 % of the sessions'),
            sessionsSafe: false,
            problems: [loss],
          });
        expect(await metricOf(firewall, 'raftwall_sessions_safe')).toBe(0);
      }
      const master = cluster.holder;
      await master.powerLoss();
      await cluster.waitTakeover(master);
      await traffic.mark();
      expect((await traffic.settle(2_000)).survived).toBe(0);
    },
  ));

it('V6 a firewall that forwards at its boot, before there is a MASTER, causes no alarm', () =>
  withCluster({ firewalls: 2, rules: { extra: [sharedNat] } }, async (cluster) => {
    const { hostA } = cluster.topology;
    await cutPower(cluster);
    const sockets = cluster.firewalls.map(({ raftwall }) => raftwall.socket);
    const statuses = await statusesDuring(sockets, async () => {
      await Promise.all(cluster.firewalls.map((it) => it.powerOn()));
      // The client still has the MAC address of the last MASTER.
      const [{ address }] = JSON.parse(
        await cluster.firewall('fw2').namespace.exec('ip', ['-j', 'link', 'show', 'eth1']),
      );
      const [{ dev }] = JSON.parse(
        await hostA.exec('ip', ['-j', 'route', 'get', plan.virtualLeft]),
      );
      await hostA.exec('ip', [
        'neighbour',
        'replace',
        plan.virtualLeft,
        'dev',
        dev,
        'lladdr',
        address,
      ]);
      for (const it of cluster.firewalls) it.startRaftwall();
      for (const { raftwall } of cluster.firewalls)
        await expect.poll(() => raftwall.status()).toBeDefined();
      await hostA.exec('bash', [
        '-c',
        `for _ in {1..20}; do timeout 0.2 bash -c ': >/dev/tcp/${plan.hostB}/9'; done; true`,
      ]);
      await hostA.exec('ip', ['neighbour', 'del', plan.virtualLeft, 'dev', dev]);
      cluster.firewall('fw1').startKeepalived();
      await cluster.waitActive();
      cluster.firewall('fw2').startKeepalived();
      await waitGreen(cluster);
      await sleep(3_000);
    });
    const codes = new Set(
      statuses.flatMap(({ health }) => health.problems.map(({ code }) => code)),
    );
    expect([...codes]).not.toContain('nat-ports-overlap');
  }));
