import { describe, expect, it } from 'vitest';
import { factsOf } from '../../src/health/facts/cluster-facts.ts';
import { emptyMemory, healthOf, judge } from '../../src/health/judge/judge.ts';
import { planKinds } from '../../src/health/registry/plan-kinds.ts';
import { kindOf, problem, problemKinds } from '../../src/health/registry/problems.ts';
import { flowOf } from '../support/flows.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

const noEvidence = { reports: new Map(), connections: [] };
const errorsOf = ({ problems }) =>
  problems.filter((it) => it.severity === 'error').map(({ code }) => code);
const healthyStatus = async () => (await watchedCluster()).fw1.admin.status();

describe('V5 planned work', () => {
  it('a drain or an undrain that changes nothing is no event', async () => {
    const { clock, fw2 } = await watchedCluster();
    const actions = [];
    fw2.node.replicator.events.onAction(({ kind }) => actions.push(kind));
    for (const command of ['undrain', 'drain', 'drain', 'undrain'])
      await Promise.all([fw2.admin[command](), clock.advance(500)]);
    expect(actions).toEqual(['drain', 'undrain']);
  });

  it('a drain is unsafe at once, and no error until the operator ends it', async () => {
    const { clock, fw1, fw2 } = await watchedCluster('follow', ['fw3']);
    void fw2.admin.drain();
    for (const ms of [100, 70_000]) {
      await clock.advance(ms);
      for (const { health } of [fw1, fw2]) {
        expect(health).toMatchObject({ severity: 'warning', sessionsSafe: false });
        expect(health.planned).toMatchObject([{ kind: 'drain', member: 'fw2', remainingMs: null }]);
      }
    }
    await fw2.admin.undrain();
    await clock.advance(3_000);
    expect(fw1.health).toMatchObject({ sessionsSafe: true, problems: [] });
    expect([...fw1.log, ...fw2.log]).toEqual([]);
  });

  it('a drain does not excuse the loss of the other standby', async () => {
    const { clock, fw1, fw2, fw3 } = await watchedCluster();
    void fw2.admin.drain();
    await clock.advance(1_000);
    fw3.node.connected = false;
    await clock.advance(2_000);
    expect(errorsOf(fw1.health)).toEqual(['member-unreachable', 'no-standby']);
  });

  it('a stop is an error after its deadline', async () => {
    const { clock, fw1, fw2 } = await watchedCluster('follow', ['fw3']);
    fw2.watch.announce('stop');
    fw2.node.connected = false;
    await clock.advance(1_000);
    const [{ kind, remainingMs }] = fw1.health.planned;
    expect([kind, fw1.health.sessionsSafe]).toEqual(['stop', false]);
    await clock.advance(remainingMs - 500);
    expect(fw1.log).toEqual([]);
    await clock.advance(2_000);
    expect(errorsOf(fw1.health)).toEqual(['member-unreachable', 'no-standby']);
    expect(fw1.health.planned).toBeUndefined();
  });

  it('a daemon that keeps restarting raises an alarm', async () => {
    const facts = factsOf(await healthyStatus(), noEvidence);
    const problems = [problem('no-standby', null, '')];
    let last = { memory: emptyMemory };
    for (let second = 0; second < 65; second += 1) {
      const plans = [{ kind: second % 2 === 0 ? 'stop' : 'start', member: 'fw2' }];
      last = judge(last.memory, { ...facts, problems, plans }, 1_000 * second);
    }
    expect(errorsOf(last.health)).toEqual(['no-standby']);
  });

  it('a joining node expects closed connections, but no silent member', async () => {
    const facts = factsOf(await healthyStatus(), noEvidence);
    const errorsFor = (reason) => {
      const problems = [problem('member-unreachable', 'fw2', '', { reason })];
      const all = { ...facts, problems, plans: [{ kind: 'join', member: 'fw1' }] };
      return errorsOf(judge(judge(emptyMemory, all, 0).memory, all, 2_000).health);
    };
    expect(['closed', 'silent'].map(errorsFor)).toEqual([[], ['member-unreachable']]);
  });

  it('expects only codes that exist', () => {
    const codes = Object.values(planKinds).flatMap(({ expects }) =>
      expects.flatMap((it) => it.codes),
    );
    expect(codes.filter((it) => !kindOf(it))).toEqual(['connection']);
  });
});

it('V1 more than 1 % of unreplicated flows are a risk, unless the operator has excluded them', async () => {
  const status = await healthyStatus();
  const verdictWith = (reason, flows) => {
    const coverage = {
      forwarded: 1_000,
      replicated: 1_000 - flows,
      unreplicated: { ...status.coverage.unreplicated, [reason]: flows },
      classes: [{ reason, flows }],
    };
    const { severity, sessionsSafe } = healthOf({ ...status, coverage }, noEvidence);
    return [severity, sessionsSafe];
  };
  expect(verdictWith('nat-to-firewall', 11)).toEqual(['error', false]);
  expect(verdictWith('nat-to-firewall', 10)).toEqual(['warning', true]);
  expect(verdictWith('protocol', 900)).toEqual(['warning', true]);
});

it('V8 a member that is behind the log shows one readiness', async () => {
  const { clock, fw1, fw2 } = await watchedCluster();
  fw1.node.kernel.born(flowOf({ sport: 1 }));
  await clock.advance(2_000);
  fw2.node.deaf = true;
  const none = { tracks: false, translates: false };
  fw2.node.kernel.hooked = { ipv4: none, ipv6: none };
  await clock.advance(2_000);
  const { ready, members } = fw2.admin.status();
  expect([ready, members[1].ready]).toEqual([false, false]);
});

it('reading the status changes nothing', { tags: ['long'] }, async () => {
  const story = async (isRead) => {
    const { clock, fw1, fw2, fw3 } = await watchedCluster();
    const events = [
      () => fw2.node.setVrrp('MASTER'),
      () => fw2.node.setVrrp('BACKUP'),
      () => Object.assign(fw1.node.counters, { overruns: 1 }),
      () => Object.assign(fw3.node, { connected: false }),
    ];
    const seen = [];
    for (const event of events) {
      event();
      for (let step = 0; step < 40; step += 1) {
        if (isRead) fw1.admin.status();
        await clock.advance(70);
        seen.push(
          structuredClone([fw1.watch.status.health, fw1.admin.board.reportOf('fw1'), fw1.log]),
        );
      }
    }
    return seen;
  };
  expect(await story(true)).toEqual(await story(false));
});

it('with every message replaced by nonsense, severities, causes and the verdict stay the same', async () => {
  const status = await healthyStatus();
  const decisions = (facts, message) => {
    const lasting = facts.map(([code, reason]) =>
      problem(code, 'fw2', message(code, reason), { reason }),
    );
    const all = factsOf(status, { ...noEvidence, lasting });
    const { health } = judge(judge(emptyMemory, all, 0).memory, all, 600_000);
    const mute = (problems = []) => problems.map((it) => ({ ...it, message: '' }));
    return { ...health, problems: mute(health.problems), advice: mute(health.advice) };
  };
  let explained = 0;
  for (const [code, { follows = [], reasons = {} }] of Object.entries(problemKinds)) {
    const alone = [undefined, ...Object.keys(reasons)].map((reason) => [[code, reason]]);
    const pairs = follows.flatMap(({ codes, effectReasons, causeReasons }) =>
      codes.filter(kindOf).map((cause) => [
        [code, effectReasons?.[0]],
        [cause, causeReasons?.[0]],
      ]),
    );
    for (const facts of [...alone, ...pairs]) {
      const meant = decisions(facts, (it, reason) => `fw2: ${problemKinds[it].title} (${reason}).`);
      expect(decisions(facts, () => 'fw3 gloop fw1 MTU (deadline).')).toEqual(meant);
      explained += meant.problems.filter((it) => it.consequenceOf !== undefined).length;
    }
  }
  expect(explained).toBeGreaterThan(30);
});
