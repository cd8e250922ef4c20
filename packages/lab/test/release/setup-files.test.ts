import { expect, it } from 'vitest';
import { hasCommit, waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { setUpWith } from './release-setup.ts';
import { releases } from './releases.ts';

// The first release had neither command.
it.for(releases.slice(1))(
  'the files that init and join of release $version wrote give a healthy cluster',
  async ({ commit }, { skip }) => {
    skip(!(await hasCommit(commit)), 'this checkout lacks the commit');
    await withMachines({}, async (cluster) => {
      const machines = await setUpWith(commit, cluster);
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
