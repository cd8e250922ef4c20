import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import {
  ownFeatureLevel,
  previousFeatureLevel,
} from '../../../replicator/src/cluster/log/feature-level.ts';
import type { NodeStatus } from '../../../replicator/src/views/status.ts';
import { daemonLogs } from '../../src/daemon-logs.ts';
import { type Cluster, type Firewall, hasCommit, olderTree } from '../../src/index.ts';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';
import { releases } from './releases.ts';

const [tooOld, previous] = ['0.5.0', '0.6.0'].map(
  (wanted) => releases.find(({ version }) => version === wanted)!.commit,
) as [string, string];
const upgradeSteps = 'upgrade to 0.6.0 first, or stop all members and upgrade them together';
/** The older release cannot know the steps. It reports the handshake's reason. */
const handshakeReason = 'feature levels';
const slowly = { interval: 250 };

async function statusOf({ raftwall }: Firewall): Promise<NodeStatus> {
  return JSON.parse(await raftwall.read('/v1/status'));
}

async function installTooOld(cluster: Cluster): Promise<void> {
  const tree = await olderTree(tooOld);
  // It is built now, so that no session waits for that.
  await olderTree(previous);
  for (const { raftwall } of cluster.firewalls) raftwall.install(tree);
}

/** @param commit null for this checkout */
async function startWith(firewall: Firewall, commit: string | null): Promise<void> {
  firewall.raftwall.install(commit === null ? null : await olderTree(commit));
  firewall.startRaftwall();
}

async function restartWith(firewall: Firewall, commit: string | null): Promise<void> {
  expect(await firewall.stopDaemon()).toBe(0);
  await startWith(firewall, commit);
}

/** The status and the log of `firewall` name `other`, and give the way. */
async function expectRefusal(
  cluster: Cluster,
  firewall: Firewall,
  other: Firewall,
  way = upgradeSteps,
): Promise<void> {
  await expect
    .poll(async () => (await statusOf(firewall)).health?.problems, slowly)
    .toContainEqual(
      expect.objectContaining({
        code: 'member-refused',
        member: other.id,
        message: expect.stringContaining(way),
      }),
    );
  const log = daemonLogs(cluster.directory).find((it) => it.includes(`/${firewall.id}/`))!;
  await expect.poll(() => readFileSync(log, 'utf8'), slowly).toContain(way);
}

async function expectWhole(cluster: Cluster, sessions: Sessions): Promise<void> {
  await cluster.waitReady();
  await tablesAgree(cluster);
  await sessions.mark();
  await sessions.expectAllSurvive([await cluster.waitActive()]);
}

it('a member that is upgraded beside a MASTER of release 0.5.0 takes nothing, and the way over 0.6.0 works', async ({
  skip,
}) => {
  skip(!(await hasCommit(tooOld)), `this checkout lacks commit ${tooOld}`);
  const scenario = async (cluster: Cluster): Promise<void> => {
    const [fw1, fw2] = cluster.firewalls as [Firewall, Firewall];
    const sessions = await Sessions.open(cluster);
    await restartWith(fw2, null);
    await expectRefusal(cluster, fw2, fw1);
    await expectRefusal(cluster, fw1, fw2, handshakeReason);
    await expect(fw2.raftwall.command(['status', '--wait-ready', '10'])).rejects.toThrow(
      upgradeSteps,
    );
    expect([fw1.holdsVirtualAddress, fw2.holdsVirtualAddress]).toEqual([true, false]);
    expect((await statusOf(fw1)).featureLevel).toBe(4);
    await sessions.mark();
    await sessions.expectAllSurvive();

    for (const commit of [previous, null]) {
      const master = cluster.holder!;
      for (const firewall of [master === fw1 ? fw2 : fw1, master]) {
        await restartWith(firewall, commit);
        await expectWhole(cluster, sessions);
      }
    }
    await expect.poll(async () => (await statusOf(fw1)).featureLevel).toBe(ownFeatureLevel);

    const master = cluster.holder!;
    const standby = master === fw1 ? fw2 : fw1;
    await restartWith(standby, previous);
    // Above its own level, 0.6.0 would apply the log differently.
    if (ownFeatureLevel > previousFeatureLevel) {
      await expectRefusal(cluster, master, standby, 'cannot be downgraded any more');
      await expectRefusal(cluster, standby, master, 'cannot be downgraded any more');
    } else await expectWhole(cluster, sessions);
    await restartWith(standby, null);
    await expectWhole(cluster, sessions);
    expect(cluster.holder).toBe(master);
    await sessions.close();
  };
  await withCluster({ firewalls: 2 }, scenario, installTooOld);
});

it('after an upgrade of all members together, one that returns with release 0.5.0 is refused until it is upgraded', async ({
  skip,
}) => {
  skip(!(await hasCommit(tooOld)), `this checkout lacks commit ${tooOld}`);
  const scenario = async (cluster: Cluster): Promise<void> => {
    const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
    const sessions = await Sessions.open(cluster);
    for (const firewall of [fw3, fw2, fw1]) expect(await firewall.stopDaemon()).toBe(0);
    for (const firewall of [fw1, fw2]) await startWith(firewall, null);
    for (const { raftwall } of [fw1, fw2]) await raftwall.waitReady(60);

    await startWith(fw3, tooOld);
    await expectRefusal(cluster, fw1, fw3);
    await expectRefusal(cluster, fw3, fw1, handshakeReason);
    expect(await statusOf(fw3)).toMatchObject({ ready: false, quorum: false });
    for (const firewall of [fw1, fw2])
      expect(await statusOf(firewall)).toMatchObject({ ready: true, featureLevel: 4 });
    expect(fw3.holdsVirtualAddress).toBe(false);
    await sessions.mark();
    await sessions.expectAllSurvive();

    await restartWith(fw3, previous);
    await expectWhole(cluster, sessions);
    await expect.poll(async () => (await statusOf(fw1)).health?.problems, slowly).toEqual([]);
    await sessions.close();
  };
  await withCluster({}, scenario, installTooOld);
});
