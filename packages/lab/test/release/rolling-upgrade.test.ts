import { expect, it } from 'vitest';
import { VERSION } from '../../../daemon/src/version.ts';
import { ownFeatureLevel } from '../../../replicator/src/cluster/log/feature-level.ts';
import type { NodeStatus } from '../../../replicator/src/views/status.ts';
import { type Cluster, type Firewall, hasCommit, olderTree, waitFor } from '../../src/index.ts';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';
import { previousRelease } from './releases.ts';

const OPENINGS_PER_SECOND = 50;

const { commit, version } = previousRelease;

async function versions({ raftwall }: Firewall): Promise<Record<string, unknown>> {
  const { members } = JSON.parse(await raftwall.read('/v1/status')) as NodeStatus;
  return Object.fromEntries(members.map(({ id, version }) => [id, version]));
}

async function levels(cluster: Cluster): Promise<(number | undefined)[]> {
  return [...(await cluster.statuses()).values()].map(({ featureLevel }) => featureLevel);
}

/** As docs/operations/upgrade.md says it. */
async function upgrade(cluster: Cluster, firewall: Firewall): Promise<void> {
  await firewall.raftwall.command(['drain']);
  expect(await firewall.stopDaemon()).toBe(0);
  firewall.raftwall.install(null);
  firewall.startRaftwall();
  await cluster.waitReady();
  await firewall.raftwall.command(['undrain']);
  cluster.timeline.note(`${firewall.id} runs the new version`);
}

/** It has each member's first start, which the older release has stored, and the upgrade. */
async function expectWholeTimeline({ raftwall }: Firewall, upgraded: Firewall): Promise<void> {
  const { events, members, warnings } = JSON.parse(await raftwall.read('/v1/timeline'));
  const startsOf = (release: string): string[] =>
    events
      .filter((it) => it.kind === 'start' && it.details.version === release)
      .map((it) => it.node);
  expect(warnings).toEqual([]);
  expect(startsOf(version).sort()).toEqual(members.map(({ id }) => id));
  expect(startsOf(VERSION).filter((it) => it === upgraded.id)).toHaveLength(1);
}

/** Connections open throughout the step, and each must work after it. The tables can be compared only between steps. */
async function amidOpenings({ traffic }: Sessions, step: () => Promise<void>): Promise<void> {
  await traffic.openIdle(OPENINGS_PER_SECOND);
  await step();
  const { established, dead } = await traffic.probe();
  expect(established).toBeGreaterThan(OPENINGS_PER_SECOND / 2);
  expect(dead, `of ${established} new connections`).toBe(0);
}

it('from the previous release, members are upgraded one after the other, the active one last, with one move and no lost session', async ({
  skip,
}) => {
  skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
  const prepare = async (cluster: Cluster) => {
    const older = await olderTree(commit);
    for (const firewall of cluster.firewalls) firewall.raftwall.install(older);
  };
  await withCluster(
    {},
    async (cluster) => {
      const sessions = await Sessions.open(cluster);
      await tablesAgree(cluster);
      await sessions.mark();
      const last = await cluster.waitActive();
      const { featureLevel: olderLevel } = await last.raftwall.status();
      const others = cluster.firewalls.filter((firewall) => firewall !== last);
      const newMasters: string[] = [];
      for (const it of cluster.firewalls)
        it.on('virtualAddress', (isPresent) => isPresent && newMasters.push(it.id));
      const running = Object.fromEntries(cluster.firewalls.map(({ id }) => [id, version]));
      for (const firewall of others) {
        await amidOpenings(sessions, () => upgrade(cluster, firewall));
        await tablesAgree(cluster);
        running[firewall.id] = VERSION;
        await expect.poll(() => versions(firewall)).toEqual(running);
        // Whoever is asked: what only the new ones know is not used while one is older.
        expect((await firewall.raftwall.status()).featureLevel).toBe(olderLevel);
        await firewall.raftwall.command(['verify']);
        for (const it of [firewall, last]) await expectWholeTimeline(it, firewall);
        await sessions.mark();
        await sessions.expectAllSurvive([await cluster.waitActive()]);
      }
      expect(newMasters).toEqual([]);
      await amidOpenings(sessions, () => upgrade(cluster, last));
      await waitFor('all members have agreed on the new level', async () =>
        (await levels(cluster)).every((level) => level === ownFeatureLevel) ? true : null,
      );
      const active = await cluster.waitActive();
      expect(active).not.toBe(last);
      await sessions.expectAllSurvive([active]);
      await tablesAgree(cluster);
      await sessions.mark();
      await sessions.expectAllSurvive([active]);
      // Both standbys may answer the drain at once, and VRRP then chooses one.
      expect(newMasters).not.toContain(last.id);
      expect(newMasters).toEqual([...new Set(newMasters)]);
      await sessions.close();
    },
    prepare,
  );
});
