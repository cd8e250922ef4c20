import { describe, expect, it, vi } from 'vitest';
import { Admin } from '../../src/operator/admin.ts';
import type { NodeEvent } from '../../src/views/admin-port.ts';
import { FakeCluster, type FakeNode } from '../support/fake-cluster.ts';

/** What people are told by the API of a member. */
function adminOf({ isWitness, witness, replicator }: FakeNode): Admin {
  const options = { vrrpMode: null, transferTimeoutMs: 1_000 };
  return new Admin(options, isWitness ? witness : replicator);
}

/** `kind: message` of the remembered events of these kinds. */
function told(node: FakeNode, ...kinds: NodeEvent['kind'][]): string[] {
  return adminOf(node)
    .recentEvents()
    .filter(({ kind }) => kinds.includes(kind))
    .map(({ kind, message }) => `${kind}: ${message}`);
}

const threeFirewalls = () => new FakeCluster(['fw1', 'fw2', 'fw3']).start();

describe('events of a member', () => {
  it('name the leader and its own role, at the start and whenever they change', async () => {
    const cluster = await threeFirewalls();
    const [fw1, fw3] = [cluster.node('fw1'), cluster.node('fw3')];
    cluster.elect('fw2');
    cluster.elect('fw3');
    await cluster.clock.advance(1_000);
    expect(told(fw1, 'role', 'leader')).toEqual([
      'role: fw1 is leader',
      'leader: fw1 is the leader',
      'role: fw1 is follower',
      'leader: no leader is known',
      'leader: fw2 is the leader',
      'leader: no leader is known',
      'leader: fw3 is the leader',
    ]);
    expect(told(fw3, 'role')).toEqual(['role: fw3 is follower', 'role: fw3 is leader']);
    const { details } = adminOf(fw3)
      .recentEvents()
      .findLast(({ kind }) => kind === 'leader')!;
    expect(details).toEqual({ leader: 'fw3', term: 3 });
  });

  it('are logged, and an activation is not logged again when the log is replayed', async () => {
    const cluster = await threeFirewalls();
    const [fw1, fw2, fw3] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
    const logOf = ({ replicator }: FakeNode) => vi.spyOn(replicator.dependencies.logger, 'info');
    const changes = (log: ReturnType<typeof logOf>): string[] =>
      log.mock.calls.map(([, message]) => message).filter((it) => /^fw\d is/.test(it));
    const live = logOf(fw2);
    fw3.kill();
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(500);
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(500);
    fw2.setVrrp('MASTER');
    cluster.elect('fw2');
    await cluster.clock.advance(500);
    expect(changes(live)).toEqual([
      'fw1 is the active node',
      'fw1 is no longer the active node',
      'fw2 is the leader',
      'fw2 is the active node',
    ]);
    const started = fw3.start();
    const replayed = logOf(fw3);
    await started;
    await cluster.clock.advance(500);
    expect(changes(replayed)).toEqual(['fw2 is the leader', 'fw2 is the active node']);
  });

  it('say that no leader is known', async () => {
    const cluster = await threeFirewalls();
    const fw2 = cluster.node('fw2');
    const status = fw2.status();
    fw2.status = () => ({ ...status, leader: null });
    fw2.changed();
    expect(told(fw2, 'leader')).toEqual([
      'leader: fw1 is the leader',
      'leader: no leader is known',
    ]);
  });

  it('name members that come, get a vote and go, and not those that were there', async () => {
    const cluster = await threeFirewalls();
    const fw1 = cluster.node('fw1');
    cluster.learners.set('fw4', 0);
    fw1.changed();
    const withLearner = fw1.status();
    const members = withLearner.members.map((it) => ({ ...it, role: 'follower' as const }));
    fw1.status = () => ({ ...withLearner, members });
    fw1.changed();
    fw1.status = () => ({ ...withLearner, members: members.slice(1) });
    fw1.changed();
    expect(told(fw1, 'members')).toEqual([
      'members: fw4 was added as a learner',
      'members: fw4 is now a voter',
      'members: fw1 was removed',
    ]);
  });

  it('are told by a witness too', async () => {
    const cluster = await new FakeCluster(['fw1', 'fw2', 'w'], ['w']).start();
    cluster.elect('fw2');
    expect(told(cluster.node('w'), 'role', 'leader')).toEqual([
      'role: w is follower',
      'leader: fw1 is the leader',
      'leader: no leader is known',
      'leader: fw2 is the leader',
    ]);
  });

  it('name a reconcile that something called for, and not those at a pace', async () => {
    const cluster = await threeFirewalls();
    const fw1 = cluster.node('fw1');
    fw1.setVrrp('MASTER');
    await cluster.clock.advance(500);
    const before = told(fw1, 'reconcile').length;
    await cluster.clock.advance(120_000);
    expect(fw1.counters.reconciles).toBeGreaterThan(before + 1);
    expect(told(fw1, 'reconcile')).toHaveLength(before);
    const round = adminOf(fw1).reconcile('by hand');
    await cluster.clock.advance(500);
    await round;
    expect(told(fw1, 'reconcile').at(-1)).toBe('reconcile: Resync (by hand): no differences');
  });

  it('are remembered up to a bound, the oldest going first', async () => {
    const cluster = await threeFirewalls();
    const admin = adminOf(cluster.node('fw1'));
    for (let round = 0; round < 400; round += 1) cluster.elect(round % 2 === 0 ? 'fw2' : 'fw1');
    const events = admin.recentEvents();
    expect(events).toHaveLength(500);
    expect(events.at(-1)).toMatchObject({ kind: 'leader', details: { leader: 'fw1' } });
  });
});
