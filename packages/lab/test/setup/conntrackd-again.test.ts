import { expect, it } from 'vitest';
import { withMachines } from '../support/with-cluster.ts';
import { KEEPALIVED, keepalivedOfPair, runningPair, SCRIPT } from './conntrackd-pair.ts';
import type { Machine } from './machine.ts';

const soon = { timeout: 15_000, interval: 300 };

async function verdictOf(machine: Machine): Promise<unknown[]> {
  const { sessionsSafe, problems } = (await machine.status()).health;
  return [sessionsSafe, ...problems.map(({ code, member }) => `${code} ${member}`)];
}

it('M10: a conntrackd with its notify lines is a problem after the migration', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const { master, backup } = await runningPair(cluster, true, (machine, isMaster) => {
      const lines = `state BACKUP\n    priority ${isMaster ? 150 : 100}`;
      machine.write(KEEPALIVED, keepalivedOfPair(machine.path(SCRIPT), lines));
    });
    const retire = (it: Machine) => it.raftwall('retire-conntrackd', '--root', it.root, '--yes');
    await master.raftwall('init', '--name', 'edge', ...master.own);
    expect(await verdictOf(master)).not.toContain('conntrackd-running fw1');
    await backup.raftwall('join', await master.token(), ...backup.own);
    await expect.poll(() => verdictOf(backup), soon).toEqual([false, 'conntrackd-running fw1']);
    await retire(master);
    await expect.poll(() => verdictOf(backup), soon).toEqual([true]);

    const notify = `\n    notify_backup "${backup.path(SCRIPT)} backup"`;
    backup.write(
      KEEPALIVED,
      backup.read(KEEPALIVED).replace('vrrp_sync_group G1 {', `$&${notify}`),
    );
    await backup.systemctl('start', 'conntrackd');
    await backup.systemctl('reload', 'keepalived');
    await expect.poll(() => verdictOf(master), soon).toEqual([false, 'conntrackd-running fw2']);
    await retire(backup);
    await expect.poll(() => verdictOf(master), soon).toEqual([true]);
  }));
