import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { buildOlderTree, type Cluster, hasCommit, plan, waitFor } from '../../src/index.ts';
import { Machine } from '../setup/machine.ts';
import { withMachines } from '../support/with-cluster.ts';
import { releases } from './releases.ts';

const machinesOf = (cluster: Cluster) =>
  cluster.firewalls.map(({ index }) => new Machine(cluster, index));

/** The release writes its files in each run. They hold private keys, so they are not recorded. */
async function setUpWith(commit: string, cluster: Cluster): Promise<void> {
  const tree = join(cluster.directory, 'release');
  mkdirSync(tree);
  await buildOlderTree(commit, tree);
  const machines = machinesOf(cluster);
  for (const machine of machines) machine.tree = tree;
  const first = machines[0]!;
  const vips = ['--vip', plan.virtualLeft, '--vip', plan.virtualRight];
  await first.raftwall('init', '--name', 'edge', ...first.own, ...vips);
  await waitFor('fw1 has the VIPs', () => cluster.holder);
  for (const machine of machines.slice(1))
    await machine.raftwall('join', await first.token(), ...machine.own);
  await first.waitForVoters(machines.map(({ id }) => id));
  const { token } = JSON.parse(await first.raftwall('api-token', 'create', '--json'));
  first.write('etc/api-token', token, 0o600);
  for (const machine of machines.toReversed()) await machine.systemctl('stop', 'keepalived');
  await Promise.all(machines.map((machine) => machine.systemctl('stop', 'raftwalld')));
}

// The first release had neither command.
it.for(releases.slice(1))(
  'the files that init and join of release $version wrote give a healthy cluster',
  async ({ commit }, { skip }) => {
    skip(!(await hasCommit(commit)), 'this checkout lacks the commit');
    await withMachines({}, async (cluster) => {
      await setUpWith(commit, cluster);
      const machines = machinesOf(cluster);
      const first = machines[0]!;
      await Promise.all(machines.map((it) => it.systemctl('start', 'raftwalld')));
      await Promise.all(machines.map((it) => waitFor('its status', () => it.status())));
      await Promise.all(machines.map((it) => it.systemctl('start', 'keepalived')));
      await waitFor('a firewall has the VIPs', () => cluster.holder);
      const remoteStatus = [
        ...['status', '--json', '--url', `https://${machines[2]!.address}:7680`],
        ...['--token-file', first.path('etc/api-token')],
        ...['--ca-file', first.path('var/lib/raftwall/pki/ca.pem')],
      ];
      await waitFor('one firewall is active and two can take over', async () => {
        const { health } = JSON.parse(await first.raftwall(...remoteStatus));
        expect([health.carriers.length, health.standbys.length]).toEqual([1, 2]);
        expect(health.severity, JSON.stringify(health.problems)).not.toBe('error');
        return true;
      });
    });
  },
);
