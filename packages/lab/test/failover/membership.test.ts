import { expect, it } from 'vitest';
import {
  admit,
  type Cluster,
  changeMembers,
  type Firewall,
  memberAddress,
  readmit,
  waitFor,
} from '../../src/index.ts';
import { crash, Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

async function leaderOf(cluster: Cluster): Promise<Firewall> {
  const id = await waitFor('all members agree on a leader', async () => {
    const leaders = [...(await cluster.statuses()).values()].map(({ leader }) => leader);
    const [first] = leaders;
    // A leader that has just lost power is named until the next election.
    const isUp = cluster.powered.some(({ id }) => id === first);
    return isUp && leaders.every((it) => it === first) ? first : null;
  });
  return cluster.firewall(id);
}

/** The active node, when it leads: leadership follows the traffic after some seconds (rule A5), and until then moves by itself. */
function calmLeaderOf(cluster: Cluster): Promise<Firewall> {
  return waitFor('the active node leads', async () => {
    const all = [...(await cluster.statuses()).values()];
    const isCalm = all.every(({ leader, active }) => leader !== null && leader === active);
    return isCalm ? cluster.firewall(all[0]!.active!) : null;
  });
}

/** Ids of all members with a vote, sorted, as the leader knows them. */
async function votersOf(cluster: Cluster): Promise<string[]> {
  const { members } = await (await leaderOf(cluster)).raftwall.status();
  const voters = members.filter(({ role }) => role !== 'learner');
  return voters.map(({ id }) => id).sort();
}

/**
 * INVALID packets count where the traffic is: a firewall that has given the addresses away while it ran saw one direction alone for a
 * moment, and keeps its counters.
 */
async function expectAllSurvive(cluster: Cluster, sessions: Sessions): Promise<void> {
  await sessions.expectAllSurvive([await cluster.waitActive()]);
}

/** `members add --wait` on a leader that leads no more when the newcomer comes up. */
async function addWhileLeadershipMoves(cluster: Cluster, newcomer: Firewall): Promise<string> {
  const leader = await calmLeaderOf(cluster);
  const other = cluster.powered.find((one) => one !== leader && one !== newcomer)!;
  const words = ['members', 'add', newcomer.id, memberAddress(newcomer), '--wait', '90', '--json'];
  const waiting = leader.raftwall.command(words);
  // If it fails before it is awaited, that is told below.
  waiting.catch(() => undefined);
  await waitFor(`${newcomer.id} is a member`, async () => {
    const { members } = await leader.raftwall.status();
    return members.some(({ id }) => id === newcomer.id) ? true : null;
  });
  await leader.raftwall.command(['transfer', other.id]);
  newcomer.startRaftwall(true);
  return waiting;
}

it('a fourth and a fifth firewall join, the leader is removed, and a dead member is replaced, while sessions go on', async () => {
  await withCluster({}, async (cluster) => {
    const sessions = await Sessions.open(cluster);
    await sessions.mark();

    const fourth = await cluster.addFirewall();
    expect(JSON.parse(await addWhileLeadershipMoves(cluster, fourth))).toContainEqual(
      expect.objectContaining({ id: 'fw4', role: 'learner', level: true }),
    );
    await changeMembers(cluster, 'promote', fourth.id);
    const fifth = await cluster.addFirewall();
    await admit(cluster, fifth);
    expect(await votersOf(cluster)).toEqual(['fw1', 'fw2', 'fw3', 'fw4', 'fw5']);
    for (const newcomer of [fourth, fifth]) newcomer.startKeepalived();
    await cluster.waitReady();
    await tablesAgree(cluster);
    await expectAllSurvive(cluster, sessions);

    // Whoever leads carries the traffic too: both go to others, and then the machine is taken away.
    const removed = await leaderOf(cluster);
    await changeMembers(cluster, 'remove', removed.id);
    await cluster.waitTakeover(removed);
    await removed.powerLoss();
    await sessions.mark();
    const left = cluster.powered.map(({ id }) => id).sort();
    expect(await votersOf(cluster)).toEqual(left);
    const active = await cluster.waitActive();
    await cluster.waitReady();
    await expectAllSurvive(cluster, sessions);

    const dead = cluster.powered.find((one) => one !== active)!;
    await dead.powerLoss();
    await dead.powerOn();
    await readmit(cluster, dead);
    dead.startKeepalived();
    await cluster.waitReady();
    expect(await votersOf(cluster)).toEqual(left);

    await tablesAgree(cluster);
    await crash(cluster, await cluster.waitActive(), sessions);
    await expectAllSurvive(cluster, sessions);
    await sessions.close();
  });
});
