import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { sharedCluster } from '../support/with-cluster.ts';
import {
  apply,
  expectHealthy,
  expectRules,
  managed,
  marksOf,
  ruleset,
  writeInclude,
} from './managed-site.ts';

const dropAll = `flush ruleset
table inet fw {
  chain input { type filter hook input priority 0; policy drop; meta mark 7 accept comment "none"; }
  chain forward { type filter hook forward priority 0; policy drop; }
  chain output { type filter hook output priority 0; policy drop; }
  chain postrouting { type nat hook postrouting priority srcnat; }
}`;

const preferredPriority = 110;

let sessions = null;
const step = sharedCluster({ firewalls: 2, witness: true, ...managed }, async (cluster) => {
  await cluster.start();
  await expectHealthy(cluster.firewalls);
  await apply(cluster.firewalls[0], ruleset('good'), '--yes');
  sessions = await cluster.openSessions({ sessions: 20 });
});

/** As nftables.service does through the include. */
async function boot(firewall) {
  await firewall.powerOn();
  await firewall.namespace.exec('nft', ['-f', join(firewall.dataDirectory, 'rules/confirmed.nft')]);
}

function startDaemons(firewall) {
  firewall.startRaftwall();
  firewall.startKeepalived(firewall.id === 'fw1' ? preferredPriority : undefined);
}

step('rules that drop everything are undone long before the deadline', async ({ firewalls }) => {
  await expect(apply(firewalls[0], dropAll, '--confirm-within', '1h')).rejects.toThrow(
    'the change was undone',
  );
  await expectRules(firewalls, 'good');
  await sessions.assertSurvival(60_000);
  await expectHealthy(firewalls);
});

step('if they are forced, they are gone at the deadline', async ({ firewalls }) => {
  const applied = apply(firewalls[0], dropAll, '--confirm-within', '10s', '--force').catch(
    (it) => it.stdout,
  );
  await expectRules(firewalls, 'none');
  const startMs = performance.now();
  await expect(firewalls[0].raftwall.command(['rules', 'confirm'])).rejects.toThrow();
  await expectRules(firewalls, 'good');
  expect(performance.now() - startMs).toBeGreaterThan(8_000);
  expect(await applied).toContain('fw2: it has not answered since the new rules were loaded');
  await sessions.assertSurvival(60_000);
  await expectHealthy(firewalls);
});

step('a restart of raftwalld ends unconfirmed rules', async ({ firewalls }) => {
  const [fw1, fw2] = firewalls;
  await apply(fw1, ruleset('new'), '--confirm-within', '1h');
  await fw2.killDaemon();
  expect(await marksOf(firewalls)).toEqual(['new', 'new']);
  await expect(fw1.raftwall.command(['rules', 'confirm'])).rejects.toThrow('may have cut off fw2');
  fw2.startRaftwall();
  await expectRules([fw2], 'good');
  await fw2.raftwall.waitReady(30);
  await fw2.raftwall.command(['rules', 'confirm']);
  expect(await marksOf(firewalls)).toEqual(['new', 'new']);
  await expectHealthy(firewalls);
});

step('the preferred firewall catches up, and takes the traffic back', async (cluster) => {
  const [fw1, fw2] = cluster.firewalls;
  await fw1.powerLoss();
  await cluster.waitActive();
  writeInclude(fw2, 'local.nft', '');
  const text = `${ruleset('missed')}include "local.nft"`;
  expect(await apply(fw2, text, '--yes')).toContain('fw1 is unreachable');
  const arrivals = await cluster.keepOpening();
  await boot(fw1);
  expect(await marksOf([fw1])).toEqual(['new']);
  startDaemons(fw1);
  await expect
    .poll(() => fw1.raftwall.status().then(JSON.stringify, String), { timeout: 30_000 })
    .toMatch(/fw1 cannot apply revision 3 .*local.nft does not exist/);
  expect(await fw1.raftwall.status()).toMatchObject({ ready: false });
  expect(cluster.holder).toBe(fw2);
  writeInclude(fw1, 'local.nft', '');
  await fw1.raftwall.waitReady(30);
  expect(await marksOf([fw1])).toEqual(['missed']);
  await expect.poll(() => cluster.holder?.id, { timeout: 60_000 }).toBe('fw1');
  await expectHealthy(cluster.firewalls);
  expect(await arrivals.settle()).toMatchObject({ dead: [], neverOpened: 0 });
  await sessions.assertSurvival();
});

step('after a power cut of all, they boot with the confirmed rules', async ({ firewalls }) => {
  const [fw1, fw2] = firewalls;
  await apply(fw1, ruleset('unconfirmed'), '--confirm-within', '1h');
  await Promise.all(firewalls.map((it) => it.powerLoss()));
  rmSync(join(fw1.directory, 'run/rules.d'), { recursive: true });
  await boot(fw1);
  expect(await marksOf([fw1])).toEqual(['missed']);
  // This one lacks the include in nftables.conf, so raftwalld loads the rules.
  await fw2.powerOn();
  for (const it of firewalls) startDaemons(it);
  await expectRules(firewalls, 'missed');
  await expectHealthy(firewalls);
});
