import { expect, it } from 'vitest';
import { linkProblems } from '../../src/health/facts/link-problems.ts';
import { withConsequences } from '../../src/health/judge/consequences.ts';
import { healthOf } from '../../src/health/judge/judge.ts';
import { kindOf, problem, problemKinds } from '../../src/health/registry/problems.ts';
import { flowOf } from '../support/flows.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

const tops = (problems) =>
  problems
    .filter((it) => it.consequenceOf === undefined)
    .map(({ code, member }) => `${code} ${member}`);
const clusterOf = () => ({
  node: 'fw1',
  members: ['fw1', 'fw2', 'fw3'].map((id) => ({ id, role: 'follower' })),
});
const stopKeepalived = (it) =>
  it.problems.push(problem('keepalived-stopped', it.node.id, 'stopped'));
const cut = ({ node }) => Object.assign(node, { connected: false });
const drain = ({ admin }) => void admin.drain();

it('the registry names only causes that exist', () => {
  const codes = Object.values(problemKinds).flatMap(({ follows = [] }) =>
    follows.flatMap((it) => it.codes),
  );
  expect(new Set(codes.filter((it) => !kindOf(it)))).toEqual(new Set(['connection', 'blocker']));
});

it.each([
  ['is dead', [cut], ['member-unreachable fw2']],
  ['has no keepalived', [stopKeepalived], ['keepalived-stopped fw2']],
  ['is drained', [drain], ['member-not-ready fw2']],
  [
    'is drained and has no keepalived',
    [drain, stopKeepalived],
    ['keepalived-stopped fw2', 'member-not-ready fw2'],
  ],
])('each cause is one problem when the only standby %s', async (_, faults, expected) => {
  const { clock, fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  for (const fault of faults) fault(fw2);
  await clock.advance(3_000);
  expect(fw1.codes).toContain('no-standby');
  expect(tops(fw1.health.problems)).toEqual(expected);
});

it('flushed rules explain the differences of that firewall, and no others', async () => {
  const { clock, fw1, fw2 } = await watchedCluster();
  const none = { tracks: false, translates: false };
  fw2.node.kernel.hooked = { ipv4: none, ipv6: none };
  fw1.node.kernel.born(flowOf({ sport: 1 }));
  await clock.advance(3_000);
  const differences = ['fw2', 'fw2', 'fw22'].map((id) =>
    problem('rules-differ', null, '', { peers: ['fw1', id] }),
  );
  const all = withConsequences([...fw1.health.problems, ...differences], clusterOf());
  expect(all.map((it) => it.consequenceOf)).toEqual([undefined, 0, 0, undefined]);
});

it('a failed disk explains the track file, but not a wrong permission', () => {
  const failed = problem('not-ready', 'fw1', '', { reason: 'storage' });
  const count = (code) =>
    tops(
      withConsequences(
        [failed, problem('track-file-unwritable', 'fw1', '', { reason: code })],
        clusterOf(),
      ),
    ).length;
  expect(['EROFS', 'EACCES'].map(count)).toEqual([1, 2]);
});

it.each([
  ['this node is cut off', ['fw2', 'fw3'], 'silent', ['no-quorum null']],
  [
    'two daemons are stopped',
    ['fw2', 'fw3'],
    'refused',
    ['member-unreachable fw2', 'member-unreachable fw3'],
  ],
  ['a majority is left', ['fw2'], 'silent', ['no-quorum null', 'member-unreachable fw2']],
])('the cause of a lost quorum when %s', (_, lost, reason, expected) => {
  const all = [
    problem('no-quorum', null, ''),
    ...lost.map((id) => problem('member-unreachable', id, '', { reason })),
  ];
  expect(tops(withConsequences(all, clusterOf()))).toEqual(expected);
});

it("one member's dead link is one problem, although every member reports it", () => {
  const links = [
    { address: 'a:1', state: 'down' },
    { address: 'b:1', state: 'in-use' },
  ];
  const topsOf = (...pairs) =>
    tops(
      withConsequences(
        pairs.flatMap(([from, to]) => linkProblems(`fw${from}`, `fw${to}`, links)),
        clusterOf(),
      ),
    );
  expect(topsOf('13', '23', '31', '32')).toEqual(['member-link-down fw3']);
  expect(topsOf('12', '23')).toHaveLength(2);
});

it('an election in a pair whose members answer does not suggest a removal', async () => {
  const status = (await watchedCluster()).fw1.admin.status();
  const remedyIf = (reachable) => {
    const members = [status.members[0], { ...status.members[1], reachable }];
    const evidence = { reports: new Map(), connections: [] };
    return healthOf({ ...status, members, quorum: false }, evidence).problems[0].remedy;
  };
  expect([false, true].map((it) => remedyIf(it).includes('fw2 --force'))).toEqual([true, false]);
});

it('a split brain goes on while one of its MASTERs is replaced, and ends soon after the last', async () => {
  const { clock, fw1, fw2, fw3 } = await watchedCluster();
  fw3.node.setVrrp('MASTER');
  await clock.advance(2_000);
  fw1.node.setVrrp('BACKUP');
  fw2.node.setVrrp('MASTER');
  for (let ms = 0; ms < 2_000; ms += 20) {
    expect(fw1.codes).toContain('split-brain');
    expect(fw1.health.sessionsSafe).toBe(false);
    await clock.advance(20);
  }
  fw3.node.setVrrp('BACKUP');
  await clock.advance(1_500);
  expect(fw1.codes).not.toContain('split-brain');
});

it('a dead interface is one problem', () => {
  const all = [
    problem('no-standby', null, '', { peers: ['fw1'] }),
    problem('split-brain', null, '', { peers: ['fw1', 'fw2'] }),
    problem('member-not-ready', 'fw2', '', { reason: 'path' }),
    problem('member-link-down', 'fw1', '', { peers: ['fw2'] }),
    problem('steering-path-down', 'fw1', '', { peers: ['fw2'] }),
    problem('steering-path-down', 'fw2', '', { peers: ['fw1'] }),
    problem('steering-no-share', 'fw2', '', { reason: 'path' }),
    problem('path-failed', 'fw2', '', { reason: 'interface' }),
  ];
  expect(tops(withConsequences(all, clusterOf()))).toEqual(['path-failed fw2']);
});

it.each([
  ['rejected', 'sysctls-differ', 'rp-filter', 1],
  ['rejected', 'sysctls-differ', 'forwarding', 1],
  ['rejected', 'member-not-ready', 'no-forwarding', 1],
  ['route', 'sysctls-differ', 'rp-filter', 2],
  ['route', 'split-brain', undefined, 2],
  ['interface', 'member-not-ready', 'drained', 2],
])('a failed path (%s) and %s (%s) are %i problems', (subject, code, reason, count) => {
  const all = [
    problem('path-failed', 'fw2', '', { reason: subject }),
    problem(code, 'fw2', '', { reason }),
  ];
  expect(tops(withConsequences(all, clusterOf()))).toHaveLength(count);
});
