import { expect, it, vi } from 'vitest';
import { factsOf } from '../../src/health/facts/cluster-facts.ts';
import { OwnPlans } from '../../src/health/facts/own-plans.ts';
import { type ReportedProofs, withProofs } from '../../src/health/facts/proof-board.ts';
import { emptyMemory, healthOf, judge } from '../../src/health/judge/judge.ts';
import { problem } from '../../src/health/registry/problems.ts';
import { encodeReport } from '../../src/health/report.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

it('a firewall that has announced its stop is no standby', async () => {
  const { fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  expect(fw1.health).toMatchObject({ sessionsSafe: true, standbys: ['fw2'] });
  fw2.watch.announce('stop');
  expect(fw1.health).toMatchObject({ sessionsSafe: false, standbys: [], severity: 'warning' });
});

it('sessions are not safe until the keepalived of a lost standby has lowered its priority', async () => {
  const { clock, fw1, fw2, fw3 } = await watchedCluster();
  fw3.node.connected = false;
  await clock.advance(4_000);
  for (const { health } of [fw1, fw2])
    expect(health).toMatchObject({ sessionsSafe: false, standbys: ['fw2'] });
  await clock.advance(3_000);
  expect(fw1.health.sessionsSafe).toBe(true);
});

it('the proof of a standby that has returned counts only with its next report', async () => {
  const { clock, fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  const note = vi.spyOn(fw2.admin.board, 'note').mockReturnValue(undefined);
  fw2.node.connected = false;
  fw1.admin.board.check();
  fw2.node.connected = true;
  expect(fw1.health).toMatchObject({ sessionsSafe: false, standbys: ['fw2'] });
  note.mockRestore();
  await clock.advance(1_000);
  expect(fw1.health.sessionsSafe).toBe(true);
});

it('a failed proof of a standby that has returned is pending until its next report', async () => {
  const { members } = (await watchedCluster()).fw1.admin.status();
  const proofs = { fw2: { ageMs: null, delayMs: null, failure: '', reason: 'missing' } };
  const all = new Map<string, ReportedProofs>([['fw1', { atMs: 0, proofs }]]);
  expect(withProofs(members, all, 0)[1]!.proof!.state).toBe('pending');
  all.set('fw2', { atMs: 0, proofs: {} });
  expect(withProofs(members, all, 0)[1]!.proof!.state).toBe('failed');
});

it('the stop of a MASTER that keeps the VIPs is no error until its deadline', async () => {
  const { cluster, clock, fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  fw1.watch.announce('stop');
  fw1.node.connected = false;
  cluster.elect('fw2');
  await clock.advance(15_000);
  expect(fw2.codes).toContain('no-active-node');
  expect(fw2.health).toMatchObject({ sessionsSafe: false, severity: 'warning' });
  await clock.advance(8_000);
  expect(fw2.health.severity).toBe('error');
});

it('a removed member is still leaving while its daemon stops', () => {
  const plans = new OwnPlans(0);
  plans.noteStop();
  expect(plans.current(false, 0)).toEqual(['stop', 'leave']);
});

it.each(['member-unreachable', 'keepalived-stopped'] as const)(
  '%s just after a join is an error within 10 s',
  async (code) => {
    const { fw1 } = await watchedCluster();
    const facts = factsOf(fw1.admin.status(), { reports: new Map(), connections: [] });
    const problems = [problem(code, 'fw3', '')];
    let last = judge(
      emptyMemory,
      { ...facts, problems, plans: [{ kind: 'join', member: 'fw3' }] },
      0,
    );
    expect(last.health.severity).toBe('warning');
    for (let nowMs = 500; nowMs < 10_000; nowMs += 500)
      last = judge(last.memory, { ...facts, problems }, nowMs);
    expect(last.health.severity).toBe('error');
  },
);

it('a witness knows that a takeover in mode strict needs a quorum', async () => {
  const { fw3 } = await watchedCluster('strict', ['fw3']);
  const status = fw3.admin.status();
  const reports = new Map(status.members.map(({ id }) => [id, fw3.admin.board.reportOf(id)!]));
  const evidence = { reports, connections: [] };
  const members = [...status.members, { ...status.members[1]!, id: 'fw4', reachable: false }];
  expect(healthOf(status, evidence).standbys).toEqual(['fw2']);
  expect(healthOf({ ...status, members }, evidence)).toMatchObject({
    sessionsSafe: false,
    standbys: [],
  });
});

it('in mode strict, a member whose disk has failed does not count towards the next quorum', async () => {
  const { clock, fw1, fw3 } = await watchedCluster('strict');
  expect(fw1.health.standbys).toEqual(['fw2', 'fw3']);
  fw3.node.replicator.fail('EIO');
  await clock.advance(100);
  expect(fw1.health).toMatchObject({ sessionsSafe: false, standbys: [] });
});

it('a synthetic entry that the last daemon has left is no refusal', async () => {
  const { clock, fw1, fw2 } = await watchedCluster();
  const errnos = [17];
  fw2.node.kernel.refuses = () => errnos.pop() ?? 0;
  await clock.advance(5_000);
  expect([errnos, fw1.log]).toEqual([[], []]);
});

it('sessions are not safe while the active node exits', async () => {
  const { fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  fw1.watch.announce('stop');
  expect(fw2.health).toMatchObject({ sessionsSafe: false, problems: [] });
});

it('sessions are not safe while a lost MASTER could take the VIPs back', async () => {
  const { cluster, clock, fw1, fw2 } = await watchedCluster();
  fw1.node.connected = false;
  cluster.elect('fw2');
  fw2.node.setVrrp('MASTER');
  await clock.advance(6_000);
  expect(fw2.health.summary).toContain('VRRP may still give the VIPs to fw1');
  await clock.advance(5_000);
  expect(fw2.health.sessionsSafe).toBe(true);
});

it('a daemon that dies just after its restart is no longer planned', async () => {
  const { clock, fw1, fw2 } = await watchedCluster();
  fw2.watch.announce('stop');
  fw2.node.connected = false;
  await clock.advance(1_000);
  fw1.admin.board.onNote(
    'fw2',
    encodeReport({ ...fw2.admin.board.reportOf('fw2'), plans: ['start'] }, 0),
  );
  await clock.advance(2_000);
  expect(fw1.health.severity).toBe('error');
});
