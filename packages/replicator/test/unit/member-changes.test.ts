import { ConfigChangeInProgressError, LearnerNotLevelError } from 'raft-ts';
import { describe, expect, it, vi } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { Admin, type AdminOptions } from '../../src/operator/admin.ts';
import { activeCluster, FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

const transferTimeoutMs = 5_000;
const added = { kind: 'add', id: 'fw9', address: '10.77.0.9:7400' } as const;
const promoted = { kind: 'promote', id: 'fw9' } as const;

function adminOf(
  { replicator, witness }: FakeNode,
  vrrpMode: AdminOptions['vrrpMode'] = 'follow',
): Admin {
  return new Admin({ vrrpMode, transferTimeoutMs }, replicator ?? witness);
}

it('members are changed on the leader, and what is impossible is refused with a reason', async () => {
  const cluster = await activeCluster();
  const leader = cluster.node(cluster.leader);
  const admin = adminOf(leader);
  await admin.changeMembers(added);
  const other = cluster.nodes.find((node) => node !== leader)!;
  await admin.changeMembers({ kind: 'remove', id: other.id });
  expect(leader.memberChanges).toEqual([added, { kind: 'remove', id: other.id }]);

  await expect(admin.changeMembers({ kind: 'promote', id: 'nobody' })).rejects.toMatchObject({
    code: 'unknown-member',
  });
  await expect(admin.changeMembers({ ...added, address: `${other.id}:7650` })).rejects.toThrow(
    `${other.id}:7650 is the address of ${other.id}`,
  );
  await expect(admin.changeMembers({ ...added, id: 'refused' })).rejects.toMatchObject({
    code: 'member-change-failed',
    message: 'the log refused',
  });
});

describe('a member that does not lead and is asked to change the members', () => {
  it('takes leadership for it in follow, and the active node has it back soon (A5)', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    await adminOf(fw2).changeMembers(added);
    expect([cluster.leader, fw2.memberChanges]).toEqual(['fw2', [added]]);
    await cluster.clock.advance(3_500);
    expect([cluster.leader, fw2.state.group('default').node]).toEqual(['fw1', 'fw1']);
  });

  it.each(['lead', 'strict', null] as const)(
    'names the leader in mode %s, where the traffic follows leadership',
    async (vrrpMode) => {
      const cluster = await activeCluster();
      const fw2 = cluster.node('fw2');
      await expect(adminOf(fw2, vrrpMode).changeMembers(added)).rejects.toMatchObject({
        code: 'not-leader',
        message: 'members are changed on the leader: run the command on fw1',
      });
      expect([cluster.leader, fw2.memberChanges]).toEqual(['fw1', []]);
    },
  );

  it('V10 names the leader when it is a witness', async () => {
    const cluster = await new FakeCluster(['fw1', 'fw2', 'w'], ['w']).start();
    const refused = adminOf(cluster.node('w')).changeMembers(added);
    await expect(refused).rejects.toMatchObject({ code: 'not-leader' });
    expect(cluster.leader).toBe('fw1');
  });

  it('names the leader when it cannot have leadership, after few attempts', async () => {
    const cluster = await activeCluster();
    cluster.unfit.add('fw2');
    const attempts = vi.spyOn(cluster.node('fw2'), 'transferLeadership');
    const refused = expect(adminOf(cluster.node('fw2')).changeMembers(added)).rejects.toMatchObject(
      { code: 'not-leader', message: expect.stringContaining('run the command on fw1') },
    );
    await cluster.clock.advance(1_000);
    await refused;
    expect(attempts).toHaveBeenCalledTimes(3);
  });
});

describe('a change that cannot be made yet', () => {
  it('is made when the learner is level and the last change is done', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    cluster.learners.set('fw9', 0);
    const change = vi
      .spyOn(fw1, 'changeMembers')
      .mockRejectedValueOnce(new ConfigChangeInProgressError('in-progress'))
      .mockRejectedValueOnce(new LearnerNotLevelError('fw9'));
    const done = adminOf(fw1).changeMembers(promoted);
    await cluster.clock.advance(1_000);
    await done;
    expect(change).toHaveBeenCalledTimes(3);
    expect(fw1.memberChanges).toEqual([promoted]);
  });

  it('is refused after some seconds, and it is said how far the learner is behind', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    // The leader says so in the log, which is then longer.
    cluster.drops = ({ kind }) => kind === CommandKind.progress;
    vi.spyOn(fw1, 'changeMembers').mockRejectedValue(new LearnerNotLevelError('fw9'));
    cluster.learners.set('fw9', 1);
    const refused = adminOf(fw1)
      .changeMembers(promoted)
      .catch((error: unknown) => error);
    await cluster.clock.advance(transferTimeoutMs + 500);
    expect(await refused).toMatchObject({
      code: 'member-change-failed',
      message: expect.stringMatching(
        /^fw9 has not caught up with the log: it is \d+ entries behind$/,
      ),
    });
  });

  it('moves no leadership for a learner that is known to lack much', async () => {
    const cluster = await activeCluster();
    cluster.learners.set('fw9', 0);
    cluster.inject({ kind: CommandKind.progress, node: 'fw9', matchIndex: 0, commitIndex: 5_000 });
    cluster.drops = ({ kind }) => kind === CommandKind.progress;
    const refused = expect(
      adminOf(cluster.node('fw2')).changeMembers(promoted),
    ).rejects.toMatchObject({ message: expect.stringContaining('5000 entries behind') });
    await cluster.clock.advance(transferTimeoutMs + 500);
    await refused;
    expect(cluster.term).toBe(1);
  });

  it('is made by the next leader when there is none for a moment, and refused without a quorum', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    cluster.leader = '';
    const done = adminOf(fw1).changeMembers(added);
    await cluster.clock.advance(1_000);
    cluster.elect('fw1');
    await cluster.clock.advance(100);
    await done;
    fw1.connected = false;
    const refused = expect(adminOf(fw1).changeMembers(added)).rejects.toMatchObject({
      code: 'no-quorum',
    });
    await cluster.clock.advance(2_500);
    await refused;
  });
});

it('the active node of a pair is removed by force while its connection still looks open', async () => {
  const cluster = new FakeCluster(['fw1', 'fw2']);
  for (const node of cluster.nodes) await node.start();
  await cluster.clock.advance(500);
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(2_000);
  const fw2 = cluster.node('fw2');
  const status = fw2.status();
  vi.spyOn(fw2, 'status').mockReturnValue({ ...status, quorum: false, leader: null });
  fw2.setVrrp('MASTER');
  fw2.changeMembers = async (change) => void fw2.memberChanges.push(change);
  const change = { kind: 'remove', id: 'fw1', force: true } as const;
  const removed = adminOf(fw2).changeMembers(change);
  await Promise.all([removed, cluster.clock.advance(2_100)]);
  expect(fw2.memberChanges).toEqual([change]);
});

it.each([
  ['not-member', /^removed$/],
  ['network', /fw1 has not confirmed the removal/],
])(
  'a member misses the entry of its own removal, and then gets the failure %s',
  async (reason, outcome) => {
    const { cluster, fw1, fw2 } = await watchedCluster();
    const leaving = fw2.admin
      .changeMembers({ kind: 'remove', id: 'fw2' })
      .then(() => 'removed', String);
    await cluster.clock.advance(2_000);
    expect(fw1.node.memberChanges).toEqual([{ kind: 'remove', id: 'fw2' }]);
    fw2.contacts.set('fw1', { failure: { reason, code: '', message: '' } });
    await cluster.clock.advance(transferTimeoutMs);
    expect(await leaving).toMatch(outcome);
  },
);
