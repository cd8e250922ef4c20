import { expect, it } from 'vitest';
import { hasCommit, olderTree } from '../../src/index.ts';
import type { Operator } from '../remedies/operator.ts';
import { expectRules, marksOf, nft, ruleset } from '../rules/managed-site.ts';
import {
  described,
  expectGreen,
  expectNoChange,
  pidOf,
  sharedFile,
  up,
  upAll,
} from '../setup/as-code.ts';
import { withMachines } from '../support/with-cluster.ts';
import { previousRelease } from './releases.ts';

// The files of `up` hold private keys, and the way back of a change means nothing after a boot. So the release writes them in each run.

const file = sharedFile(2, { more: 'rules: { managed: true }\n' });

function apply(machine: Operator, mark: string, ...options: string[]): Promise<string> {
  machine.write('site.nft', ruleset(mark));
  return machine.raftwall('rules', 'apply', machine.path('site.nft'), ...options);
}

it('a pair that up of the previous release has set up keeps its confirmed rules, and undoes an unconfirmed change', async ({
  skip,
}) => {
  skip(!(await hasCommit(previousRelease.commit)), 'this checkout lacks the commit');
  const older = await olderTree(previousRelease.commit);
  await withMachines({ firewalls: 2 }, async (cluster) => {
    const { firewalls } = cluster;
    const [fw1, fw2] = [described(cluster, 1, file), described(cluster, 2, file)];
    const all = [fw1, fw2];
    const current = fw1.tree;
    for (const it of all) it.tree = older;
    await upAll(all);
    await expectGreen(all);
    await apply(fw1, 'confirmed', '--yes');
    const traffic = await cluster.openSessions({ sessions: 20 });

    // A daemon that is killed leaves the undo to its next start.
    await apply(fw1, 'unconfirmed', '--confirm-within', '10m');
    process.kill(Number(pidOf(fw2)), 'SIGKILL');
    await fw2.systemctl('stop', 'raftwalld');
    expect(await marksOf(firewalls)).toEqual(['unconfirmed', 'unconfirmed']);
    fw2.tree = current;
    await fw2.type('systemctl start raftwalld');
    await expectRules([cluster.firewall('fw2')], 'confirmed');
    await fw1.raftwall('config', 'rollback');
    await expectRules(firewalls, 'confirmed');

    // While the releases are mixed, neither side can change the rules.
    await expectGreen(all);
    await expect(apply(fw1, 'mixed', '--yes')).rejects.toThrow('nothing was changed');
    await expect(apply(fw2, 'mixed', '--yes')).rejects.toThrow('fw1 runs 0.6.0');
    expect(await marksOf(firewalls)).toEqual(['confirmed', 'confirmed']);

    fw1.tree = current;
    for (const it of [fw2, fw1]) await up(it);
    await expectGreen(all);
    await expectNoChange(all);
    await apply(fw2, 'from fw2', '--yes');
    await traffic.assertSurvival();

    for (const it of [fw2, fw1]) await it.systemctl('stop', 'raftwalld');
    for (const firewall of firewalls) await nft(firewall, 'flush ruleset');
    for (const it of all) await it.namespace.exec('nft', ['-f', it.path('etc/nftables.conf')]);
    await expectRules(firewalls, 'from fw2');
  });
});
