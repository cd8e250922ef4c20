import { expect, it } from 'vitest';
import { hasCommit, olderTree } from '../../src/index.ts';
import {
  KEEPALIVED,
  keepalivedOfPair,
  runningPair,
  SCRIPT,
  startTrial,
  trial,
} from '../setup/conntrackd-pair.ts';
import { withMachines } from '../support/with-cluster.ts';
import { previousRelease, releasesFrom } from './releases.ts';

const withTrial = releasesFrom('0.4.0');

it.for(withTrial)(
  'a trial that release $version has half accepted can be finished and then aborted',
  async ({ commit }, { skip }) => {
    skip(!(await hasCommit(commit)), 'this checkout lacks the commit');
    const older = await olderTree(commit);
    await withMachines({ firewalls: 2 }, async (cluster) => {
      const { master, backup, traffic } = await runningPair(cluster, false, (it, isMaster) =>
        it.write(KEEPALIVED, keepalivedOfPair(it.path(SCRIPT), `priority ${isMaster ? 150 : 100}`)),
      );
      const both = [master, backup];
      const originals = both.map((it) => it.read(KEEPALIVED));
      const current = master.tree;
      for (const it of both) it.tree = older;
      await startTrial(master, backup);
      await trial(backup, 'accept');

      // Only the previous release can be upgraded one member at a time.
      const isRolling = commit === previousRelease.commit;
      for (const together of isRolling ? [[backup], [master]] : [both]) {
        for (const it of together) await it.systemctl('stop', 'raftwalld');
        for (const it of together) {
          it.tree = current;
          await it.systemctl('start', 'raftwalld');
        }
        const members = both.map(() => ({ reachable: true, version: expect.any(String) }));
        for (const it of together) {
          await expect
            .poll(() => it.status(), { interval: 500 })
            .toMatchObject({ quorum: true, members });
        }
        await expect.poll(() => backup.status(), { interval: 500 }).toMatchObject({ ready: true });
      }
      // `accept` is refused until the restarted MASTER has written its flows to the log.
      await expect
        .poll(() => trial(master, 'accept').catch(String), { interval: 1_000 })
        .not.toContain('cannot take over yet');
      expect(await master.isActive('conntrackd')).toBe(false);
      await expect.poll(() => backup.status()).toMatchObject({ health: { sessionsSafe: true } });

      for (const it of both) await trial(it, 'abort');
      expect(both.map((it) => it.read(KEEPALIVED))).toEqual(originals);
      for (const it of both) expect(await it.isActive('conntrackd')).toBe(true);
      await cluster.holder.powerLoss();
      await traffic.assertSurvival();
    });
  },
);
