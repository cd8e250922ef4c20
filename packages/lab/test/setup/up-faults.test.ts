import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { type Traffic, waitFor } from '../../src/index.ts';
import { CONFIG, KEEPALIVED, Operator } from '../remedies/operator.ts';
import { statusesDuring } from '../support/health-poll.ts';
import { sharedCluster } from '../support/with-cluster.ts';
import {
  expectGreen,
  expectNoChange,
  pidOf,
  sharedFile,
  stderrOf,
  up,
  upAll,
  writeFiles,
} from './as-code.ts';
import { vipChanges } from './machine.ts';

const step = sharedCluster({ firewalls: 2 }, async () => undefined);
const TEMPLATE = join(import.meta.dirname, '../../../../deploy/keepalived/template.conf');
const VIPS = 'etc/keepalived/vips.conf';
let all: Operator[];
let traffic: Traffic;

/** Our own template, with a notify script, and with the inside VIPs in an included file. */
function writeTemplate(machine: Operator, priority: number): void {
  const text = readFileSync(TEMPLATE, 'utf8')
    .replaceAll('priority 150', `priority ${priority}`)
    .replace('192.168.0.100/24', 'include vips.conf')
    .replace('  group {', '  notify "/bin/true"\n$&')
    .replace('global_defs {', '$&\n  script_user root\n  enable_script_security');
  machine.write(KEEPALIVED, text);
  machine.write(VIPS, '192.168.0.100/24\n');
}

function addVip(machine: Operator, vip: string): void {
  machine.write(VIPS, `${machine.read(VIPS)}${vip}/24\n`);
}

async function unloadedOn(machine: Operator): Promise<readonly (string | null)[]> {
  const { problems } = (await machine.client.status()).health;
  return problems.filter(({ code }) => code === 'keepalived-not-reloaded').map((it) => it.member);
}

step('U5 our template, with advert_int 1, gets no advice about timers', async (cluster) => {
  all = [1, 2].map((n) => new Operator(cluster, n));
  for (const [at, it] of all.entries()) {
    writeFiles(it, sharedFile(2));
    writeTemplate(it, 150 - 10 * at);
  }
  await upAll(all);
  await waitFor('fw1 has the VIPs', () => cluster.holder?.id === 'fw1' || null);
  await expectGreen(all);
  traffic = await cluster.openSessions({ sessions: 10 });
  expect.soft(JSON.stringify(await all[0].troubles())).not.toMatch(/destroyHoldMs|advert/);
});

step('U6 a comment, and a VIP whose reload follows, raise no alarm', async (cluster) => {
  const moves = vipChanges(cluster);
  const sockets = all.map((it) => it.path('run/raftwall/raftwall.sock'));
  const statuses = await statusesDuring(sockets, async () => {
    for (const it of all) addVip(it, '192.168.0.101');
    await sleep(2_000);
    for (const it of all) await it.systemctl('reload', 'keepalived');
    await sleep(1_500);
    for (const it of all) it.write(KEEPALIVED, `# A comment\n${it.read(KEEPALIVED)}`);
    await sleep(7_000);
  });
  expect(JSON.stringify(statuses)).not.toContain('keepalived-not-reloaded');
  await expectNoChange(all);
  expect(moves).toEqual([]);
});

step('U6 a VIP that keepalived has not loaded is a problem, and up reloads', async (cluster) => {
  const [fw1, fw2] = all;
  const moves = vipChanges(cluster);
  for (const it of all) addVip(it, '192.168.0.102');
  // A restart of raftwalld must not hide it.
  await fw2.type('systemctl restart raftwalld');
  const poll = { interval: 300, timeout: 15_000 };
  await expect.poll(() => unloadedOn(fw1), poll).toEqual(['fw1', 'fw2']);
  expect((await fw1.client.status()).health.sessionsSafe).toBe(false);
  expect(JSON.stringify(await fw1.troubles())).toContain('keepalived-not-reloaded');

  expect(await up(fw1)).toMatchObject({ changed: true, actions: ['Reload keepalived'] });
  expect(await fw1.namespace.exec('ip', ['address'])).toContain('192.168.0.102');
  await expect.poll(() => unloadedOn(fw1), poll).toEqual(['fw2']);
  await sleep(4_000);
  await fw2.type(`raftwall up --root ${fw2.root} --yes`);
  await expectGreen(all);

  // Automation runs `up` before the problem shows.
  for (const it of all) addVip(it, '192.168.0.103');
  expect(await upAll(all)).toMatchObject(all.map(() => ({ actions: ['Reload keepalived'] })));
  await expectGreen(all);
  await expectNoChange(all);
  expect(moves).toEqual([]);
  await traffic.assertSurvival();
});

step('U6 up leaves an edit to the operator if its reload could move the VIPs', async (cluster) => {
  const [, fw2] = all;
  const [moves, before] = [vipChanges(cluster), fw2.read(KEEPALIVED)];
  fw2.write(KEEPALIVED, before.replace('virtual_router_id 51', 'virtual_router_id 59'));
  expect(await up(fw2)).toMatchObject({
    changed: false,
    next: [expect.stringContaining('systemctl reload keepalived')],
  });
  fw2.write(KEEPALIVED, before);
  await expectNoChange(all);
  expect(moves).toEqual([]);
});

step('U3 a release that cannot start stops one daemon, and the others keep theirs', async () => {
  const [{ tree }] = all;
  const pids = new Map(all.map((it) => [it, pidOf(it)]));
  for (const it of all) {
    it.write('broken/packages/daemon/bin/raftwalld', '#!/bin/sh\nexit 1\n', 0o755);
    symlinkSync(join(tree, 'packages/cli'), it.path('broken/packages/cli'));
    it.tree = it.path('broken');
    it.write(CONFIG, sharedFile(2, { more: 'capture: { gatherMs: 4 }\n' }));
  }
  const errors = await Promise.all(all.map((it) => stderrOf(up(it))));
  const isRunning = await Promise.all(all.map((it) => it.isActive('raftwalld')));
  expect(isRunning.toSorted()).toEqual([false, true]);
  const [failed, spared] = isRunning[0] ? all.toReversed() : all;
  const refusal = new RegExp(`^1: .*${failed.id} has not returned`, 's');
  expect(errors[all.indexOf(spared)]).toMatch(refusal);
  // The same for a command that begins after the failed one has ended.
  expect(await stderrOf(up(spared))).toMatch(refusal);
  expect(pidOf(spared)).toBe(pids.get(spared));

  for (const it of all) it.tree = tree;
  expect(await up(failed)).toMatchObject({ actions: ['Start raftwalld'] });
  await failed.raftwall('status', '--wait-ready', '30');
  expect(await up(spared)).toMatchObject({ actions: ['Restart raftwalld for capture.gatherMs'] });
  await expectGreen(all);
  await traffic.assertSurvival();
});

step('U3 a member that was down before does not block a restart', async () => {
  const [fw1, fw2] = all;
  await fw2.systemctl('stop', 'raftwalld');
  await expect
    .poll(async () => (await fw1.client.status()).quorum, { timeout: 10_000 })
    .toBe(false);
  for (const it of all) it.write(CONFIG, sharedFile(2, { more: 'capture: { gatherMs: 5 }\n' }));
  expect(await up(fw1)).toMatchObject({ actions: ['Restart raftwalld for capture.gatherMs'] });
  await up(fw2);
  await expectGreen(all);
});

step('U8 leave lists no empty backups', async () => {
  const [, fw2] = all;
  const plan = await fw2.raftwall('leave', '--root', fw2.root, '--dry-run');
  expect(plan).toMatch(/Edit keepalived's files\n/);
});
