import { expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { hasCommit, olderTree } from '../../src/index.ts';
import { initAndJoin } from '../remedies/init-and-join.ts';
import { CONFIG, Operator } from '../remedies/operator.ts';
import { expectGreen, expectNoChange, pidOf, SECRET, up, writeFiles } from '../setup/as-code.ts';
import { vipChanges } from '../setup/machine.ts';
import { withMachines } from '../support/with-cluster.ts';
import { previousRelease } from './releases.ts';

const { commit } = previousRelease;

/** The first firewall's file, without the keys that differ between the members. */
function sharedOf(text: string, network: string): string {
  const file = parseDocument(text);
  for (const key of ['node', 'api']) file.delete(key);
  for (const key of ['fifo', 'trackFile']) file.deleteIn(['vrrp', key]);
  file.set('peers', { secretFile: `/${SECRET}` });
  file.set('api', { listen: '0.0.0.0' });
  file.setIn(
    ['cluster', 'members'],
    [1, 2].map((n) => ({ id: `fw${n}`, address: `${network}.${n}` })),
  );
  return String(file);
}

it('up upgrades and adopts a pair from the previous release, and renumbers it one firewall at a time', async ({
  skip,
}) => {
  skip(!(await hasCommit(commit)), 'this checkout lacks the commit');
  const older = await olderTree(commit);
  await withMachines({ firewalls: 2 }, async (cluster) => {
    const all = [new Operator(cluster, 1), new Operator(cluster, 2)];
    const current = all[0].tree;
    for (const it of all) it.tree = older;
    const traffic = await initAndJoin(cluster, all);
    const written = all[0].read(CONFIG);
    for (const it of all.toReversed()) {
      it.tree = current;
      writeFiles(it, sharedOf(written, '10.77.0'));
      expect((await up(it)).actions.join()).toMatch(/Restart raftwalld for release/);
    }
    await expectGreen(all);
    await expectNoChange(all);
    const holders = () => cluster.firewalls.filter((it) => it.holdsVirtualAddress);
    await expect.poll(() => holders().map(({ id }) => id)).toEqual(['fw1']);

    const [moves, pids] = [vipChanges(cluster), all.map(pidOf)];
    for (const [at, it] of all.entries())
      await it.namespace.ip([`address add 10.88.0.${at + 1}/24 dev eth2`]);
    for (const it of all) {
      it.write(CONFIG, sharedOf(written, '10.88.0'));
      await up(it);
      expect(await it.client.status()).toMatchObject({ quorum: true });
    }
    for (const it of all) {
      await it.namespace.ip([`address del ${it.address}/24 dev eth2`]);
      expect(await it.namespace.exec('ss', ['-Hltn'])).not.toContain(it.address);
    }
    await expectGreen(all);
    expect([moves, all.map(pidOf)]).toEqual([[], pids]);
    await expectNoChange(all);
    await traffic.assertSurvival();
  });
});
