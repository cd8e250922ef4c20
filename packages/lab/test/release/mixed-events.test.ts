import { expect, it } from 'vitest';
import { type Cluster, hasCommit, olderTree } from '../../src/index.ts';
import { clientOf } from '../support/admin-client.ts';
import { withCluster } from '../support/with-cluster.ts';
import { releases } from './releases.ts';

const { commit } = releases.find(({ version }) => version === '0.4.0');

it("the timeline names a member of release 0.4.0, and each reads the other's failovers", async ({
  skip,
}) => {
  skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
  const prepare = async (cluster: Cluster) =>
    cluster.firewall('fw2').raftwall.install(await olderTree(commit));
  const scenario = async (cluster: Cluster) => {
    const [newer, older] = cluster.firewalls;
    const events = () => newer.raftwall.command(['events']);
    await newer.raftwall.command(['transfer', 'fw2']);
    await expect
      .poll(events, { interval: 500 })
      .toMatch(/fw2 took the traffic from fw1\. An operator/);
    await cluster.waitReady();
    await older.keepalived.stop();
    await expect
      .poll(events, { interval: 500 })
      .toMatch(/keepalived stopped on fw2\. Outage: up to/);
    await expect
      .poll(async () => (await clientOf(older).failovers()).at(-1).cause)
      .toBe('keepalived-stopped');
    expect((await clientOf(newer).timeline()).members).toMatchObject([
      { state: 'answered' },
      { state: 'unsupported' },
    ]);
  };
  await withCluster({ firewalls: 2 }, scenario, prepare);
});
