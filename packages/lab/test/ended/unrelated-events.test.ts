import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { seedStreams } from '../../src/flow-seeder.ts';
import { type Firewall, plan, waitFor } from '../../src/index.ts';
import { boot, expectHealthy, randomNat } from '../restore/blackout.ts';
import { withCluster } from '../support/with-cluster.ts';

const BANNED_PORT = 7_101;
const ofBanned = ['-p', 'tcp', '-s', plan.hostA, '--dport', String(BANNED_PORT)];
const pair = { firewalls: 2, rules: { extra: [randomNat] } };

const expectNoneOn = ({ namespace }: Firewall) =>
  expect
    .poll(() => namespace.exec('conntrack', ['-L', ...ofBanned]), {
      timeout: 15_000,
      interval: 500,
    })
    .toBe('');

/** Five addresses a second come and go, as those of PPPoE users do. @returns the way to stop that */
function churnAddresses({ namespace }: Firewall): () => Promise<void> {
  let isOver = false;
  const churning = (async () => {
    for (let user = 1; user < 250 && !isOver; user += 1) {
      await namespace.ip([`address add 100.64.0.${user}/32 dev eth1`]);
      await sleep(200);
      await namespace.ip([`address del 100.64.0.${user}/32 dev eth1`]);
    }
  })();
  return () => {
    isOver = true;
    return churning;
  };
}

it('K6 a delete while the daemon is down reaches the standby, although other addresses keep leaving the MASTER', () =>
  withCluster(pair, async (cluster) => {
    const master = cluster.holder!;
    const standby = cluster.firewalls.find((it) => it !== master)!;
    await seedStreams(master.namespace, { count: 40_000, directory: cluster.directory });
    const banned = await cluster.openSessions({ sessions: 10, echoPort: BANNED_PORT });
    const others = await cluster.openSessions({ sessions: 10 });
    await waitFor('the standby has the flows', async () => {
      return (await standby.raftwall.status()).flows >= 40_020 || null;
    });
    const stopChurn = churnAddresses(master);
    try {
      await master.killDaemon();
      await master.namespace.exec('conntrack', ['-D', ...ofBanned]);
      master.startRaftwall();
      await expectNoneOn(standby);
    } finally {
      await stopChurn();
    }
    await cluster.waitReady();
    await banned.mark();
    await master.powerLoss();
    await cluster.waitTakeover(master);
    expect((await banned.settle(500)).survived).toBe(0);
    await others.assertSurvival();
  }));

it('K20 a delete without a quorum reaches the firewall that has taken over meanwhile', () =>
  withCluster(pair, async (cluster) => {
    const master = cluster.holder!;
    const standby = cluster.firewalls.find((it) => it !== master)!;
    const banned = await cluster.openSessions({ sessions: 10, echoPort: BANNED_PORT });
    const others = await cluster.openSessions({ sessions: 10 });
    await sleep(1_500);
    await standby.killDaemon();
    await master.raftwall.command(['flows', 'delete', '--dport', String(BANNED_PORT)]);
    await master.powerLoss();
    standby.startRaftwall();
    await cluster.waitTakeover(master);
    await boot(master);
    await expectHealthy(cluster);
    for (const it of cluster.firewalls) await expectNoneOn(it);
    await banned.mark();
    expect((await banned.settle(500)).survived).toBe(0);
    await others.assertSurvival();
  }));
