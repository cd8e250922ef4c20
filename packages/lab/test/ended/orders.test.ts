import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import {
  type Cluster,
  conntrackView,
  type Firewall,
  hasCommit,
  olderTree,
  plan,
  type Traffic,
  waitFor,
} from '../../src/index.ts';
import { previousRelease } from '../release/releases.ts';
import { seedCluster } from '../support/flows.ts';
import { withCluster } from '../support/with-cluster.ts';

const SESSIONS = 10;
const OF_HOST = ['--src', plan.hostA];
const DELETE = ['flows', 'delete', ...OF_HOST];

async function json(firewall: Firewall, args: readonly string[]) {
  return JSON.parse(await firewall.raftwall.command([...args, '--json']));
}

/** The rules let only a SYN open a connection, so a session without an entry stays cut off. */
async function expectEnded(cluster: Cluster, ...sessions: Traffic[]): Promise<void> {
  for (const { id, namespace } of cluster.powered)
    expect(await conntrackView(namespace, { source: plan.hostA }), id).toEqual([]);
  for (const traffic of sessions) {
    await traffic.mark();
    expect((await traffic.settle(1_000)).survived).toBe(0);
  }
}

/** One of a pair loses power. Sessions open before that, and as many after it. */
async function loseOne(cluster: Cluster, lost: Firewall): Promise<Traffic[]> {
  const before = await cluster.openSessions({ sessions: SESSIONS });
  await lost.powerLoss();
  await cluster.waitTakeover(lost);
  await waitFor(
    'the quorum is lost',
    async () => !(await cluster.holder!.raftwall.status()).quorum || null,
  );
  return [before, await cluster.openSessions({ sessions: SESSIONS, echoPort: 7_101 })];
}

/** It returns with the entries that its kernel had. */
async function bringBack(cluster: Cluster, lost: Firewall): Promise<void> {
  await lost.powerOn({ emptyKernel: false });
  lost.startRaftwall();
  await cluster.waitReady();
  await sleep(2_000);
}

it.each([[['-F', '--yes']], [DELETE]])('%j ends the sessions while the standby is off', (command) =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const sessions = await loseOne(cluster, cluster.firewall('fw2'));
    await cluster.holder!.raftwall.command(command);
    await expectEnded(cluster, ...sessions);
    await bringBack(cluster, cluster.firewall('fw2'));
    await expectEnded(cluster, ...sessions);
  }),
);

it('the survivor of a pair lists, explains, marks and deletes', () =>
  withCluster({ firewalls: 2 }, async (cluster) => {
    const survivor = cluster.firewall('fw2');
    const sessions = await loseOne(cluster, cluster.firewall('fw1'));
    const count = 2 * SESSIONS;
    const explanation = await json(survivor, ['explain', ...OF_HOST]);
    expect(explanation).toMatchObject({ matched: count, unanswered: ['fw1'] });
    expect(await json(survivor, ['flows', '--count'])).toEqual({ count });
    expect(await json(survivor, ['flows', 'mark', '7', ...OF_HOST])).toMatchObject({
      marked: count,
    });
    const byKey = ['--key', explanation.flows[0].flow.key];
    expect(await json(survivor, ['flows', ...byKey])).toMatchObject({ mark: 7, node: 'fw2' });
    expect(await json(survivor, ['flows', 'delete', ...byKey])).toEqual({
      deleted: 1,
      skipped: 0,
      unconfirmed: ['fw1'],
    });
    await survivor.raftwall.command(['-F', '--yes']);
    expect(await survivor.raftwall.command(['status'])).toContain('as of the last commit');
    await expectEnded(cluster, ...sessions);
    await bringBack(cluster, cluster.firewall('fw1'));
    await expectEnded(cluster, ...sessions);
  }));

it('a delete ends the sessions of every replication mode, also on a former MASTER', () => {
  const modes = [
    { mode: 'none' },
    { mode: 'delayed', afterMs: 60_000 },
    { mode: 'sync' },
    { mode: 'async' },
  ];
  const rules = modes.map((mode, at) => ({ match: { ports: [7_101 + at] }, ...mode }));
  const onlyOnFirst = { match: { ports: [plan.echoPort] }, mode: 'none' };
  return withCluster({ replicationModes: { rules: [...rules, onlyOnFirst] } }, async (cluster) => {
    const sessions = [await cluster.openSessions({ sessions: SESSIONS, intervalMs: 60_000 })];
    await cluster.holder!.raftwall.command(['drain']);
    const master = await cluster.waitActive();
    for (const { match } of rules)
      sessions.push(await cluster.openSessions({ sessions: SESSIONS, echoPort: match.ports[0] }));
    expect(await json(master, DELETE)).toEqual({
      deleted: modes.length * SESSIONS,
      skipped: 0,
      unconfirmed: [],
    });
    await expectEnded(cluster, ...sessions.slice(1));
  });
});

it("a flush of a large table is confirmed, and spares the members' links", () =>
  withCluster({ firewalls: 2, rules: { guardInput: true } }, async (cluster) => {
    const master = cluster.holder!;
    await seedCluster(cluster, 100_000);
    const { epoch } = await master.raftwall.status();
    expect(await json(master, ['flows', 'delete', '--all'])).toMatchObject({
      deleted: 100_000,
      unconfirmed: [],
    });
    for (const firewall of cluster.firewalls) {
      expect(await firewall.kernelFlowCount()).toBeLessThan(100);
      expect(await firewall.raftwall.status()).toMatchObject({ epoch, flows: 0, quorum: true });
      expect((await firewall.invalidCounters()).input).toBe(0);
    }
  }));

it('a standby of the previous release confirms a delete', async ({ skip }) => {
  const { commit } = previousRelease;
  skip(!(await hasCommit(commit)), `this checkout lacks commit ${commit}`);
  await withCluster(
    { firewalls: 2 },
    async (cluster) => {
      const sessions = await cluster.openSessions({ sessions: SESSIONS });
      expect(await json(cluster.holder!, DELETE)).toMatchObject({
        deleted: SESSIONS,
        unconfirmed: [],
      });
      await expectEnded(cluster, sessions);
    },
    async (cluster) => cluster.firewall('fw2').raftwall.install(await olderTree(commit)),
  );
});
