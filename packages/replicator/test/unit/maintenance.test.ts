import { describe, expect, it, vi } from 'vitest';
import { factsOf } from '../../src/health/facts/cluster-facts.ts';
import { emptyMemory, judge } from '../../src/health/judge/judge.ts';
import { problem } from '../../src/health/registry/problems.ts';
import { DrainTerm } from '../../src/operator/changes/drain-term.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

const errorsOf = ({ problems }) =>
  problems.filter((it) => it.severity === 'error').map(({ code }) => code);

async function underMaintenance(id, witnesses = ['fw3']) {
  const cluster = await watchedCluster('follow', witnesses);
  await Promise.all([cluster[id].admin.drainFor(100_000), cluster.clock.advance(1_000)]);
  return cluster;
}

describe('V5 a drain with a deadline', () => {
  it.each(['fw2', 'fw3'])('%s may be down until the deadline, and no longer', async (id) => {
    const { clock, fw1, [id]: member } = await underMaintenance(id);
    expect(fw1.health.planned).toMatchObject([{ kind: 'maintenance', member: id }]);
    member.node.connected = false;
    await clock.advance(95_000);
    expect(fw1.log).toEqual([]);
    expect(fw1.health.planned[0].remainingMs).toBeLessThan(6_000);
    await clock.advance(8_000);
    expect(errorsOf(fw1.health)).toContain('member-unreachable');
    expect(fw1.health.planned).toBeUndefined();
  });

  it('ends at the deadline', async () => {
    const { clock, fw1, fw2 } = await underMaintenance('fw2');
    await clock.advance(98_000);
    expect(fw2.admin.status().ready).toBe(false);
    await clock.advance(4_000);
    expect(fw1.health).toMatchObject({ sessionsSafe: true, problems: [] });
    expect([fw1.health.planned, fw1.log]).toEqual([undefined, []]);
  });

  it.each([
    ['undrain', (admin) => admin.undrain()],
    ['a persistent drain', (admin) => admin.drain(true)],
  ])('%s ends the maintenance', async (_, end) => {
    const { clock, fw1, fw2 } = await underMaintenance('fw2');
    await Promise.all([end(fw2.admin), clock.advance(10_000)]);
    fw2.node.connected = false;
    await clock.advance(10_000);
    expect(errorsOf(fw1.health)).toContain('member-unreachable');
  });

  it('does not excuse the loss of another member', async () => {
    const { clock, fw1, fw2, fw3 } = await underMaintenance('fw2', []);
    fw2.node.connected = false;
    fw3.node.connected = false;
    await clock.advance(5_000);
    expect(fw1.health.problems.filter(({ inProgress }) => !inProgress)).toMatchObject([
      { code: 'member-unreachable', member: 'fw3' },
      { code: 'no-standby' },
    ]);
  });

  it.each([
    [['fw2'], []],
    [['fw2', 'fw3'], ['no-quorum']],
    [['fw3'], ['no-quorum']],
  ])('with %j lost, the lack of a quorum gives the errors %j', async (lost, errors) => {
    const status = (await watchedCluster()).fw1.admin.status();
    const members = status.members.map((it) => ({ ...it, reachable: !lost.includes(it.id) }));
    const maintenance = [{ kind: 'maintenance', member: 'fw2', deadlineMs: 60_000 }];
    const evidence = { reports: new Map(), connections: [], maintenance };
    const facts = factsOf({ ...status, members, quorum: false }, evidence);
    const { health } = judge(judge(emptyMemory, facts, 0).memory, facts, 5_000);
    expect(errorsOf(health)).toEqual(errors);
  });

  it('still shows the operator what is wrong with that firewall', async () => {
    const { clock, fw2 } = await underMaintenance('fw2');
    fw2.problems = [problem('track-file-unwritable', 'fw2', 'The disk is full.')];
    await clock.advance(2_000);
    expect(errorsOf(fw2.health)).toEqual(['track-file-unwritable']);
  });

  it.each([
    [true, false],
    [false, true],
  ])(
    'a start with hasRebooted %s keeps it once the node is ready: %s',
    async (hasRebooted, stays) => {
      const { fw2 } = await watchedCluster();
      const store = {
        maintenance: { remainingMs: 9_000, hasRebooted },
        clear: vi.fn(async () => {}),
      };
      const term = new DrainTerm(fw2.node.replicator, {
        board: fw2.admin.board,
        store,
        undrain() {},
      });
      term.check({ ...fw2.admin.status(), ready: false });
      expect(term.isMaintenance).toBe(true);
      term.check(fw2.admin.status());
      expect([term.isMaintenance, store.clear.mock.calls.length]).toEqual([stays, stays ? 0 : 1]);
    },
  );
});
