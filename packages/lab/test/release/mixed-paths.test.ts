import { expect, it } from 'vitest';
import { hasCommit, olderTree } from '../../src/index.ts';
import { route } from '../support/routes.ts';
import { withCluster } from '../support/with-cluster.ts';
import { releases } from './releases.ts';

const { commit } = releases.find(({ version }) => version === '0.2.0');
const SESSIONS = 20;

it.for(['fw1 and fw2', 'fw3'])(
  'beside %s of release 0.2.0, sessions open on every path, and go on through every firewall',
  async (olderIds, { skip }) => {
    skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
    const prepare = async (cluster) => {
      const older = await olderTree(commit);
      for (const id of olderIds.split(' and ')) cluster.firewall(id).raftwall.install(older);
    };
    const scenario = async (cluster) => {
      const [fw1, fw2, fw3] = cluster.firewalls;
      expect(await cluster.waitActive()).toBe(fw1);
      await expect.poll(async () => (await fw3.raftwall.status()).featureLevel).toBe(2);
      for (const [out, back] of [
        [fw1, fw3],
        [fw3, fw1],
        [fw2, fw3],
        [fw3, fw2],
        [fw3, fw3],
      ]) {
        await route(cluster, out, back, 4);
        const traffic = await cluster.openSessions({ sessions: SESSIONS });
        for (const firewall of cluster.firewalls) {
          const open = async () =>
            (await firewall.namespace.exec('conntrack', ['-L'])).match(
              /ESTABLISHED src=192.168.0.3 /g,
            );
          await expect
            .poll(open, { timeout: 5_000, message: `${out.id} and ${back.id}, on ${firewall.id}` })
            .toHaveLength(SESSIONS);
          await route(cluster, firewall, firewall, 4);
          await traffic.assertSurvival();
        }
        expect(await cluster.invalidPackets()).toBe(0);
        await traffic.close();
      }
    };
    await withCluster({ replicationModes: { asymmetric: true } }, scenario, prepare);
  },
);
