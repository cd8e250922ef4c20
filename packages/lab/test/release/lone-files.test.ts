import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { conntrackView, hasCommit, olderTree, plan } from '../../src/index.ts';
import { boot, expectHealthy, randomNat } from '../restore/blackout.ts';
import { clientOf } from '../support/admin-client.ts';
import { SEEDED_SOURCE, seedCluster, seededCount } from '../support/flows.ts';
import { withCluster } from '../support/with-cluster.ts';
import { releasesFrom } from './releases.ts';

// Saved flows and events are used only while they are recent. So the release writes them in each run.

const withSavedFlows = releasesFrom('0.5.0');
const site = {
  firewalls: 2,
  rules: { extra: [randomNat] },
  sections: { sets: [{ ipset: 'banned' }] },
};
const ipset = ({ namespace }, line: string) => namespace.exec('ipset', line.split(' '));
const createSet = async (firewall) => void (await ipset(firewall, 'create banned hash:ip'));

it.for(withSavedFlows)(
  'the flows, deletes, bans and events that a lone firewall of release $version has saved outlast a boot into this version',
  async ({ commit }, { skip }) => {
    skip(!(await hasCommit(commit)), 'this checkout lacks the commit');
    const prepare = async ({ firewalls }) => {
      const older = await olderTree(commit);
      for (const firewall of firewalls) firewall.raftwall.install(older);
      await Promise.all(firewalls.map(createSet));
    };
    const scenario = async (cluster) => {
      const [fw1, fw2] = cluster.firewalls;
      await seedCluster(cluster, 20);
      await ipset(fw1, 'add banned 10.9.0.1');
      await expect.poll(() => ipset(fw2, 'save banned')).toContain('10.9.0.1');
      await sleep(2_000);
      await fw2.powerLoss();
      await expect.poll(() => fw1.raftwall.status()).toMatchObject({ quorum: false });

      const traffic = await cluster.openSessions({ sessions: 20 });
      await fw1.raftwall.command(['flows', 'delete', '--src', SEEDED_SOURCE]);
      await ipset(fw1, 'add banned 10.9.0.2');
      await ipset(fw1, 'del banned 10.9.0.1');
      await sleep(5_000);
      const { events } = await clientOf(fw1).timeline();
      const own = events.filter(({ node }) => node === fw1.id).map(({ message }) => message);
      expect(own.join('\n')).toMatch(/deleted/);
      await fw1.powerLoss();

      for (const firewall of [fw1, fw2]) {
        firewall.raftwall.install(null);
        await boot(firewall, createSet);
        await traffic.assertSurvival(60_000);
      }
      await expectHealthy(cluster);
      for (const firewall of [fw1, fw2]) {
        await expect.poll(() => seededCount(firewall)).toBe(0);
        expect(await conntrackView(firewall.namespace, { source: plan.hostA })).toHaveLength(20);
        expect((await ipset(firewall, 'save banned')).match(/10\.9\.0\.\d/g)).toEqual(['10.9.0.2']);
      }
      const after = await clientOf(fw1).timeline();
      // The boot gives an open problem its outcome.
      const kept = own.map((it) => expect.stringContaining(it.replace('Not resolved yet.', '')));
      expect(after.events.map(({ message }) => message)).toEqual(expect.arrayContaining(kept));
    };
    await withCluster(site, scenario, prepare);
  },
);
