import { expect, it } from 'vitest';
import { type Cluster, type Firewall, hasCommit, olderTree } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';
import { releases } from './releases.ts';

const { commit } = releases.find(({ version }) => version === '0.5.0');

const nft = ({ namespace }: Firewall, script: string) => namespace.exec('nft', [script]);
const load = (firewall: Firewall, host: number) =>
  nft(
    firewall,
    `table inet t; delete table inet t; table inet t { set s { type ipv4_addr; elements = { 10.0.0.${host} }; }; }`,
  );
const ban = (firewall: Firewall, host: number) =>
  nft(firewall, `add element inet t s { 10.0.0.${host} }`);

async function expectEverywhere({ firewalls }: Cluster, hosts: string): Promise<void> {
  for (const it of firewalls) await it.raftwall.command(['verify']);
  for (const it of firewalls) {
    const listed = (await nft(it, 'list set inet t s')).match(/(?<=10\.0\.0\.)\d+/g) ?? [];
    expect(listed.sort().join('')).toBe(hosts);
  }
}

async function upgradeTogether(cluster: Cluster): Promise<void> {
  for (const it of cluster.firewalls.toReversed()) await it.stopDaemon();
  for (const it of cluster.firewalls) {
    it.raftwall.install(null);
    it.startRaftwall();
  }
  await cluster.waitReady();
}

it('a ban that release 0.5.0 takes for declared outlasts reloads after the upgrade', async ({
  skip,
}) => {
  skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
  const prepare = async ({ firewalls }: Cluster) => {
    const older = await olderTree(commit);
    for (const it of firewalls) {
      it.raftwall.install(older);
      await load(it, 1);
      await ban(it, 9);
    }
  };
  const scenario = async (cluster: Cluster) => {
    const [fw1, fw2] = cluster.firewalls;
    await expectEverywhere(cluster, '19');
    await upgradeTogether(cluster);
    await expect.poll(async () => (await fw1.raftwall.status()).featureLevel).toBeGreaterThan(4);
    await load(fw2, 1);
    await ban(fw2, 8);
    await ban(fw1, 7);
    await expectEverywhere(cluster, '1789');
    await load(fw1, 1);
    await expectEverywhere(cluster, '1789');
    await load(fw2, 2);
    await expectEverywhere(cluster, '2789');
  };
  await withCluster({ firewalls: 2, sections: { sets: [{ nft: 'inet t s' }] } }, scenario, prepare);
});
