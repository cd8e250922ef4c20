import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import {
  expectUndisturbed,
  KEEPALIVED,
  keepalivedOfPair,
  runningPair,
  SCRIPT,
  startTrial,
  trial,
} from './conntrackd-pair.ts';

const CONFIG = 'etc/raftwall/raftwall.yaml';
const services = (machine) =>
  Promise.all(['raftwalld', 'conntrackd'].map((it) => machine.isActive(it)));

async function interruptAccept(machine, signal) {
  const child = machine.spawnRaftwall('trial', 'accept', '--root', machine.root, '--yes');
  await waitFor('the file is live', () => machine.read(CONFIG).includes('apply: true') || null, {
    intervalMs: 5,
  });
  child.kill(signal);
  await once(child, 'exit');
  // A killed command may have begun a restart, which goes on without it.
  if (signal === 'SIGKILL') await sleep(2_000);
  await waitFor('raftwalld answers', () => machine.status());
}

it('an interrupted accept is undone or finished, no VIP moves, and an abort keeps later edits', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const pair = await runningPair(cluster, false, (machine, isMaster) => {
      const lines = `state BACKUP\n    nopreempt\n    priority ${isMaster ? 90 : 120}`;
      machine.write(KEEPALIVED, keepalivedOfPair(machine.path(SCRIPT), lines));
    });
    const { master, backup, traffic } = pair;
    const originals = [master, backup].map((it) => it.read(KEEPALIVED));
    const arrivals = await cluster.keepOpening({ perSecond: 5 });
    await startTrial(backup, master);
    expect(await master.raftwall('trial', 'report')).toMatch(
      /^100 % .*None that affect.*on fw2, then on fw1/s,
    );
    await interruptAccept(backup, 'SIGINT');
    expect([backup.read(KEEPALIVED), await services(backup)]).toEqual([originals[1], [true, true]]);
    await expect
      .poll(() => backup.status())
      .toMatchObject({ trial: true, health: { problems: [] } });
    await interruptAccept(backup, 'SIGKILL');
    await trial(backup, 'accept');
    await expectUndisturbed(pair);
    for (const _ of ['once', 'again']) await trial(master, 'accept');
    await expect
      .poll(() => backup.status())
      .toMatchObject({ health: { problems: [], sessionsSafe: true } });

    const edited = (text) =>
      text
        .replaceAll('advert_int 1', '$&\n    garp_master_refresh 60')
        .replace(/priority (\d+)/g, (_, it) => `priority ${Number(it) + 1}`);
    master.write(KEEPALIVED, edited(master.read(KEEPALIVED)));
    for (const it of [master, master, backup, backup]) await trial(it, 'abort');
    await expectUndisturbed(pair);
    expect([master, backup].map((it) => it.read(KEEPALIVED))).toEqual([
      edited(originals[0]),
      originals[1],
    ]);
    for (const it of [master, backup]) expect(await services(it)).toEqual([false, true]);
    expect((await arrivals.settle()).dead).toEqual([]);
    await cluster.firewall('fw1').powerLoss();
    await traffic.assertSurvival();
  }));

it('a trial that is aborted before accept leaves nothing behind, and another can follow', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const pair = await runningPair(cluster, true, (machine, isMaster) => {
      machine.write(
        KEEPALIVED,
        keepalivedOfPair(machine.path(SCRIPT), `priority ${isMaster ? 150 : 100}`),
      );
    });
    const { master, backup } = pair;
    for (const order of [
      [master, backup],
      [backup, master],
    ]) {
      await startTrial(master, backup);
      for (const it of order) {
        await trial(it, 'abort');
        expect([await services(it), existsSync(it.path(CONFIG))]).toEqual([[false, true], false]);
        expect(it.read('run/keepalived.log')).not.toContain('Reloading');
      }
    }
    await expectUndisturbed(pair);
  }));
