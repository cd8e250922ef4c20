import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { bySize } from '../../../raft-ts/test/size.ts';
import { plan } from '../../src/index.ts';
import { addServers, defaultRoute, policyRouting, remote } from '../reach/gateway-site.ts';
import { expectDrill } from '../support/drill.ts';
import { withCluster } from '../support/with-cluster.ts';
import {
  expectExit1,
  expectShortStays,
  guardedSite,
  hiddenFaults,
  judgedMoves,
  rolesOf,
  shell,
  vipTimes,
} from './guarded-site.ts';

const calmMs = bySize({ long: 15_000, nightly: 600_000 });
const faults = Object.entries(hiddenFaults);

async function expectBarred(master, target) {
  const { health } = await master.raftwall.status();
  expect(health.sessionsSafe).toBe(false);
  expect(JSON.stringify(health.problems)).toContain('the last move to it has failed');
  expect((await judgedMoves(master)).at(-1)).toMatchObject({
    details: { from: master.id, to: target.id, result: 'failed', returned: true },
  });
}

it.for(faults)('a transfer and a drain are undone if %s', ([, fault]) =>
  withCluster(guardedSite(), async (cluster) => {
    const sessions = await cluster.openSessions({ sessions: 20 });
    const [master, target] = await rolesOf(cluster);
    for (const words of [['transfer', target.id], ['drain']]) {
      await fault.begin(cluster, target);
      const times = vipTimes(target);
      expect(await expectExit1(master, ...words)).toContain(`has returned to ${master.id}`);
      await expectShortStays(times, 2_000);
      await sessions.assertSurvival();
      await expectBarred(master, target);
      expect(await expectExit1(master, 'drain')).toMatch(/nothing was moved.*--force/);
      await fault.end(cluster, target);
      await expectDrill(master, 'passed');
      await rolesOf(cluster);
    }
  }),
);

it.for(faults)(
  'a failback is undone, and not repeated, if %s',
  { timeout: calmMs + 300_000 },
  ([, fault]) =>
    withCluster(guardedSite({ priorities: [110, 100] }), async (cluster) => {
      const [preferred, other] = cluster.firewalls;
      const sessions = await cluster.openSessions({ sessions: 20 });
      await preferred.raftwall.command(['drain']);
      await fault.begin(cluster, preferred);
      const times = vipTimes(preferred);
      await preferred.raftwall.command(['undrain']);
      await expectShortStays(times, calmMs);
      await sessions.assertSurvival();
      await expectBarred(other, preferred);
      // It is still better than no firewall.
      await fault.end(cluster, preferred);
      await other.powerLoss();
      await sessions.assertSurvival();
      await expect
        .poll(() => judgedMoves(preferred), { timeout: 10_000 })
        .toContainEqual(
          expect.objectContaining({
            message:
              'The move to fw1 (failover) worked. Hosts on eth0 and eth1 answered TCP traffic.',
          }),
        );
    }),
);

it.for(faults)('a forced move stays, and the verdict is unsafe, if %s', ([, fault]) =>
  withCluster(guardedSite(), async (cluster) => {
    const sessions = await cluster.openSessions({ sessions: 20 });
    const [master, target] = await rolesOf(cluster);
    await fault.begin(cluster, target);
    const times = vipTimes(target);
    await master.raftwall.command(['transfer', target.id, '--force']);
    await expect
      .poll(async () => (await master.raftwall.status()).health, { timeout: 12_000 })
      .toMatchObject({
        sessionsSafe: false,
        problems: [{ code: 'move-failed', member: target.id }],
      });
    expect(times).toHaveLength(1);
    expect(await judgedMoves(master)).toMatchObject([
      { details: { forced: true, result: 'failed', returned: false } },
    ]);
    // The remedy.
    await target.raftwall.command(['drain']);
    const problems = async () => JSON.stringify((await master.raftwall.status()).health.problems);
    await expect.poll(problems, { timeout: 5_000 }).toContain('drained by');
    await fault.end(cluster, target);
    await target.raftwall.command(['undrain']);
    await sessions.assertSurvival(30_000);
    await expect.poll(problems, { timeout: 5_000 }).not.toContain('drained by');
    await expectDrill(master, 'passed');
    await rolesOf(cluster);
  }),
);

/** The MASTER loses the ip rule for one server, while the sessions with another one work. */
function withLostRule(scenario) {
  const prepared = async (cluster) => {
    const working = await cluster.openSessions({ host: remote.plain, sessions: 20 });
    const failing = await cluster.openSessions({
      host: remote.bySource,
      sessions: 5,
      echoPort: 7_001,
    });
    const [master, target] = await rolesOf(cluster);
    // The checks learn the paths from the traffic.
    await sleep(3_000);
    const loseRule = () => master.namespace.ip([`rule del from ${plan.hostA} lookup 100`]);
    await scenario({ cluster, master, target, working, failing, loseRule });
  };
  return withCluster(
    guardedSite({ lines: [defaultRoute, ...policyRouting] }),
    prepared,
    addServers,
  );
}

it('a hand-over is undone, and not repeated, if it stops the sessions that still worked', () =>
  withLostRule(async ({ cluster, master, target, working, loseRule }) => {
    await hiddenFaults['a tc filter drops what leaves for the server'].begin(cluster, target);
    const times = vipTimes(target);
    await loseRule();
    await expectShortStays(times, 15_000, 1);
    await working.assertSurvival();
    await expectBarred(master, target);
  }));

it('a hand-over stays if some of the sessions that worked go on', () =>
  withLostRule(async ({ cluster, master, target, working, failing, loseRule }) => {
    await cluster.openSessions({ host: plan.hostB, sessions: 5, echoPort: 7_002 });
    await hiddenFaults['a rule that the comparison ignores drops the packets'].begin(
      cluster,
      target,
    );
    const times = vipTimes(target);
    await loseRule();
    await expect
      .poll(() => judgedMoves(master), { timeout: 15_000 })
      .toContainEqual(
        expect.objectContaining({
          details: expect.objectContaining({
            move: 'hand-over',
            result: 'failed',
            returned: false,
          }),
        }),
      );
    await Promise.all([working.assertSurvival(), failing.assertSurvival()]);
    expect(times).toHaveLength(1);
  }));

it('a firewall that boots with the old rules leaves the traffic where it is', () =>
  withCluster(guardedSite({ priorities: [110, 100] }), async (cluster) => {
    const [preferred, other] = cluster.firewalls;
    const forward = `iptables -t nat -I PREROUTING -p tcp --dport 8080 -j DNAT --to ${plan.hostB}:${plan.arrivalsPort}`;
    const sessions = await cluster.openSessions({ sessions: 5 });
    await preferred.powerLoss();
    await shell(other, forward);
    await preferred.powerOn();
    const times = vipTimes(preferred);
    preferred.startRaftwall();
    preferred.startKeepalived();
    const waits = async () => (await judgedMoves(other)).map(({ message }) => message).join();
    await expect.poll(waits, { timeout: 30_000 }).toMatch(/fw1 leaves the traffic on fw2.*8080/);
    await sessions.assertSurvival();
    expect(times).toEqual([]);
    await shell(preferred, forward);
    await expect.poll(() => cluster.holder?.id, { timeout: 20_000 }).toBe(preferred.id);
    await sessions.assertSurvival();
  }));

it('no command moves the traffic to a firewall with other rules, unless it is forced', () =>
  withCluster(guardedSite(), async (cluster) => {
    const sessions = await cluster.openSessions({ sessions: 10 });
    const [master, target] = await rolesOf(cluster);
    const times = vipTimes(target);
    // The first command does not wait for `status` to show it.
    await shell(target, `iptables -I FORWARD -d ${plan.hostB} -j DROP`);
    for (const words of [['drain'], ['transfer', target.id], ['drill']])
      expect(await expectExit1(master, ...words)).toMatch(/nothing was moved.*-j DROP.*--force/);
    expect(times).toEqual([]);
    await sessions.assertSurvival();
    await master.raftwall.command(['drain', '--force']);
    await sleep(6_000);
    expect(times).toHaveLength(1);
  }));

it('new connections fail a drill if the router ignores gratuitous ARP', () =>
  withCluster(guardedSite(), async (cluster) => {
    const idle = await cluster.openSessions({ sessions: 10, intervalMs: 3_600_000 });
    const [master, target] = await rolesOf(cluster);
    const [{ address }] = JSON.parse(await shell(master, 'ip -j link show eth0'));
    const entry = `${plan.virtualRight} dev eth0 lladdr ${address} nud permanent`;
    await cluster.hosts.b.ip([`neighbour replace ${entry}`]);
    await idle.visit(20);
    const { traffic } = await expectDrill(master, 'failed');
    expect(traffic.message).toMatch(/eth0.*gratuitous ARP/);
    await sleep(2_000);
    await expectBarred(master, target);
  }));
