import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { waitOwners } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';

const steering = { outside: ['eth0'], inside: ['eth1'] };

it('lists that differ put the sessions at risk, and a tunnel is refused at startup', () =>
  withCluster({ sections: { steering } }, async (cluster) => {
    const [fw1, , fw3] = cluster.firewalls;
    const restartWith = async (name) => {
      await fw3.stopDaemon();
      steering.inside = ['eth1', name];
      fw3.startRaftwall();
    };
    await waitOwners(cluster, cluster.firewalls);
    await restartWith('eth2');
    await expect
      .poll(() => fw1.raftwall.command(['status']), { interval: 500 })
      .toMatch(/may lose sessions.*lists 2 interfaces on fw1, and 3 on fw3/s);
    await fw3.namespace.ip(['tuntap add tun0 mode tun']);
    await restartWith('tun0');
    expect(await fw3.raftwall.ended()).toBeGreaterThan(0);
    expect(readFileSync(join(fw3.directory, 'run/raftwalld.log'), 'utf8')).toMatch(
      /share no segment.*Use replication.asymmetric/,
    );
  }));
