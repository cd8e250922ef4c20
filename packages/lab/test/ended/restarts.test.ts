import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { plan, waitFor } from '../../src/index.ts';
import { boot, expectHealthy, randomNat } from '../restore/blackout.ts';
import { withCluster } from '../support/with-cluster.ts';

const BANNED_PORT = 7_101;
const conntrack = ({ namespace }, line) => namespace.exec('conntrack', line.split(' '));
const ofBanned = `-p tcp -s ${plan.hostA} --dport ${BANNED_PORT}`;
const pair = { firewalls: 2, rules: { extra: [randomNat] } };

/** Those that the operator ends, and those that have to go on. */
async function openBoth(cluster) {
  const banned = await cluster.openSessions({ sessions: 20, echoPort: BANNED_PORT });
  const others = await cluster.openSessions({ sessions: 20 });
  await sleep(1_500);
  return { banned, others };
}

/** The rules let only a SYN open a connection, so a session without an entry stays cut off. */
async function expectEnded(cluster, banned) {
  for (const it of cluster.powered) expect(await conntrack(it, `-L ${ofBanned}`), it.id).toBe('');
  expect((await banned.settle(500)).survived).toBe(0);
}

async function endBanned(firewall, banned) {
  await conntrack(firewall, `-D ${ofBanned}`);
  await sleep(200);
  await banned.mark();
}

it.each(['runs', 'is down'])(
  'K19 a delete on the survivor of a pair, whose daemon %s, outlasts a restart and the return of the peer',
  (daemon) =>
    withCluster(pair, async (cluster) => {
      const [fw1, fw2] = cluster.firewalls;
      const { banned, others } = await openBoth(cluster);
      await fw1.powerLoss();
      await cluster.waitTakeover(fw1);
      await sleep(2_000);
      if (daemon === 'is down') await fw2.killDaemon();
      await endBanned(fw2, banned);
      if (daemon === 'runs') await fw2.stopDaemon();
      fw2.startRaftwall();
      await waitFor('fw2 is up', () => fw2.raftwall.status());
      await boot(fw1);
      await expectHealthy(cluster);
      await expectEnded(cluster, banned);
      await others.assertSurvival();
    }),
);

it("K19 what ends while the MASTER's daemon is down stays ended, although the next daemon stalls as it activates", () =>
  withCluster({}, async (cluster) => {
    const master = cluster.holder;
    const closing = await cluster.openSessions({ sessions: 50, echoPort: 7_102 });
    const ofClosing = `-p tcp -s ${plan.hostA} --dport 7102`;
    const { banned, others } = await openBoth(cluster);
    await master.killDaemon();
    await endBanned(master, banned);
    await closing.close();
    const log = () => readFileSync(join(master.directory, 'run/raftwalld.log'), 'utf8');
    const { length } = log();
    master.startRaftwall();
    await waitFor('it activates', () => log().includes('is becoming active', length) || null, {
      intervalMs: 1,
    });
    master.raftwall.signal('SIGSTOP');
    await sleep(2_500);
    master.raftwall.signal('SIGCONT');
    await cluster.waitActive();
    await cluster.waitReady();
    await sleep(2_000);
    expect(cluster.holder).toBe(master);
    await expectEnded(cluster, banned);
    for (const it of cluster.firewalls)
      expect(await conntrack(it, `-L ${ofClosing} --state ESTABLISHED`), it.id).toBe('');
    await others.assertSurvival();
  }));

it.each(['power cut', 'reboot'])(
  'K21 the sessions and the deletes of a lone firewall outlast its %s',
  (fault) =>
    withCluster(pair, async (cluster) => {
      const [fw1, fw2] = cluster.firewalls;
      const { banned, others } = await openBoth(cluster);
      await fw2.powerLoss();
      await sleep(3_000);
      const later = await cluster.openSessions({ sessions: 20, echoPort: 7_102 });
      if (fault === 'power cut') await sleep(3_000);
      await endBanned(fw1, banned);
      if (fault === 'power cut') await sleep(800);
      else {
        await fw1.keepalived.stop();
        await fw1.stopDaemon();
      }
      await fw1.powerLoss();
      expect((await boot(fw1)).restore).toMatchObject({ outcome: 'restored' });
      await waitFor('fw1 has the VIPs', () => cluster.holder);
      await expectEnded(cluster, banned);
      for (const it of [others, later]) await it.assertSurvival();

      await boot(fw2);
      await expectHealthy(cluster);
      await fw1.powerLoss();
      await cluster.waitTakeover(fw1);
      await expectEnded(cluster, banned);
      for (const it of [others, later]) await it.assertSurvival();
    }),
);
