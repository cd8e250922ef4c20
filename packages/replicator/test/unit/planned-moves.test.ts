import { describe, expect, it, vi } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { MoveBlockers } from '../../src/moves/runner/move-blockers.ts';
import { announceMove } from '../../src/moves/runner/topics.ts';
import { Admin } from '../../src/operator/admin.ts';
import { FakeCluster } from '../support/fake-cluster.ts';

const difference = {
  code: 'rules-differ',
  message: 'Only fw2 has a rule.',
  sides: [['fw1', 'fw3'], ['fw2']],
};

/** fw1 is active. VRRP follows each handover, and a drain. The origin's judge gives that result. */
async function guarded({ problems = [], result = 'passed', isUnclear = false }) {
  const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3']).start();
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(1_000);
  const [blockers, admins, actions, masters] = [{}, {}, [], []];
  const traffic = { result, message: 'Sessions stalled.', interfaces: [] };
  const watch = async ({ tries }, progress) => {
    const nextTry = isUnclear && tries === 1 ? { suspects: [], cleared: [] } : undefined;
    const hasStopped = result === 'failed' || nextTry !== undefined;
    const blame = result === 'failed' ? 'most' : 'none';
    const conclusion = () => ({ target: progress.target, traffic, blame, hasStopped, nextTry });
    return {
      untilMoved: async () => {},
      judge: async () => ({ stops: hasStopped ? 'all' : 'nothing', conclusion: conclusion() }),
      afterReturn: async () => conclusion(),
      close: async () => {},
    };
  };
  for (const { id, replicator } of cluster.nodes) {
    blockers[id] = new MoveBlockers(cluster.clock);
    replicator.events.onAction((action) => actions.push({ node: id, ...action }));
    const options = { vrrpMode: 'follow', transferTimeoutMs: 5_000 };
    admins[id] = new Admin(options, replicator, undefined, undefined, {
      problems: () => [],
      contactOf: () => null,
      moveBlockers: blockers[id],
      comparison: { problems, compareNow: async () => undefined, hasCompared: () => true },
      judge: { watch },
    });
  }
  const makeMaster = (id) => {
    if (cluster.node(id).mastering) return;
    for (const node of cluster.nodes) if (node.mastering) node.setVrrp('BACKUP');
    cluster.node(id).setVrrp('MASTER');
    masters.push(id);
  };
  /** @returns the error's message, or null */
  const run = async (command) => {
    let outcome: string | null | undefined;
    command(admins).then(
      () => (outcome = null),
      (error) => (outcome = error.message),
    );
    for (let [seen, steps] = [0, 0]; outcome === undefined && steps < 1_000; steps += 1) {
      await cluster.clock.advance(20);
      const handovers = cluster.commands().filter(({ kind }) => kind === CommandKind.handover);
      if (handovers.length > seen) makeMaster(handovers.at(-1).target);
      seen = handovers.length;
      const master = cluster.nodes.find((it) => it.mastering);
      const successor = cluster.nodes.find((it) => it.trackFile > 0);
      if (master.replicator.parts.departure.isDrained && successor) makeMaster(successor.id);
    }
    return outcome;
  };
  /** fw2 outranks fw1, and VRRP gives it the VIPs 3 s after fw1 has begun to watch. */
  const beginFailback = async () => {
    cluster.node('fw2').replicator.parts.calls.serve(announceMove, () => true);
    const move = {
      id: 'failback',
      kind: 'failback',
      groups: ['default'],
      origin: 'fw1',
      target: 'fw2',
    };
    void admins.fw1.moves.runner.run(move);
    cluster.clock.setTimer(3_000, () => makeMaster('fw2'));
  };
  return { cluster, admins, blockers, actions, masters, run, beginFailback };
}

describe('a planned move', () => {
  it('M2: is refused if the target has other rules, unless it is forced', async () => {
    const { run, masters } = await guarded({ problems: [difference] });
    expect(await run(({ fw3 }) => fw3.transfer('fw2'))).toMatch(/Only fw2 has a rule.*--force/);
    expect(masters).toEqual([]);
    expect(await run(({ fw3 }) => fw3.transfer('fw2', null, true))).toBeNull();
    expect(masters).toEqual(['fw2']);
  });

  it('M8: is refused if NAT over a multipath route would break sessions', async () => {
    const { run } = await guarded({
      problems: [{ code: 'multipath-nat', message: 'Other hashes.' }],
    });
    expect(await run(({ fw1 }) => fw1.transfer('fw2'))).toMatch(/Other hashes.*--force/);
  });

  it('of a member that is removed is checked like a drain', async () => {
    const { run, masters } = await guarded({ problems: [{ ...difference, sides: [['fw1']] }] });
    const removal = { kind: 'remove', id: 'fw1' };
    expect(await run(({ fw3 }) => fw3.changeMembers(removal))).toMatch(/drain --force` on fw1/);
    expect(masters).toEqual([]);
  });

  it('M7: at a stop leaves the traffic where it is, if all others are worse', async () => {
    const { run, cluster, actions } = await guarded({
      problems: [{ ...difference, sides: [['fw1']] }],
    });
    const { trackFile } = cluster.node('fw1');
    expect(await run(({ fw1 }) => fw1.moves.stop())).toBeNull();
    expect(cluster.node('fw1').trackFile).toBe(trackFile);
    expect(cluster.node('fw2').state.group('default')).toMatchObject({
      node: 'fw1',
      released: false,
    });
    expect(actions).toMatchObject([{ kind: 'stop-keeps', reason: difference.message }]);
  });

  it('M3: waits while the rules of its target are being changed', async () => {
    const { run, masters, admins, cluster } = await guarded({});
    const release = await admins.fw2.moves.holdForRules('rules');
    let mastersBefore: string[];
    cluster.clock.setTimer(5_000, () => {
      mastersBefore = [...masters];
      release();
    });
    expect(await run(({ fw1 }) => fw1.transfer('fw2'))).toBeNull();
    expect([mastersBefore, masters]).toEqual([[], ['fw2']]);
  });

  it('drains to the standby that has the same rules', async () => {
    const { run, masters } = await guarded({ problems: [difference] });
    expect(await run(({ fw1 }) => fw1.drain())).toBeNull();
    expect(masters).toEqual(['fw3']);
  });

  it('does not drain a standby that forwards, if the other firewalls have other rules', async () => {
    const { run, cluster } = await guarded({ problems: [difference] });
    const { departure } = cluster.node('fw2').replicator.parts;
    vi.spyOn(departure, 'forwards', 'get').mockReturnValue(true);
    expect(await run(({ fw2 }) => fw2.drain())).toMatch(/Only fw2 has a rule.*--force/);
    expect(departure.isDrained).toBe(false);
  });

  it.each([
    ['a transfer that a third member has asked for', ({ fw3 }) => fw3.transfer('fw2')],
    ['a drain', ({ fw1 }) => fw1.drain()],
  ])('is undone if the traffic fails after %s', async (_, command) => {
    const { run, masters, blockers, actions, cluster, admins } = await guarded({
      result: 'failed',
    });
    expect(await run(command)).toMatch(/has returned to fw1.*Sessions stalled/);
    expect(masters).toEqual(['fw2', 'fw1']);
    expect(cluster.node('fw1').replicator.parts.departure.isDrained).toBe(false);
    expect(blockers.fw2.bar).toEqual({ message: 'Sessions stalled.', blame: 'most' });
    expect(admins.fw3.status().lastMove).toMatchObject({ result: 'failed', target: 'fw2' });
    expect(actions).toMatchObject([{ node: 'fw1', target: 'fw2', isUndone: true }]);
  });

  it.each([
    ['a transfer on the MASTER', ({ fw1 }) => fw1.transfer('fw2')],
    ['a transfer on a third member', ({ fw3 }) => fw3.transfer('fw2')],
    ['a drain', ({ fw1 }) => fw1.drain()],
  ])('waits for a failback that began before %s', async (_, command) => {
    const { run, masters, actions, beginFailback } = await guarded({});
    await beginFailback();
    expect(await run(command)).toBeNull();
    expect(masters).toEqual(['fw2']);
    expect(actions.filter(({ kind }) => kind === 'move')).toMatchObject([{ move: 'failback' }]);
  });

  it('is not made if an undrain comes while it waits for a failback', async () => {
    const { run, cluster, beginFailback } = await guarded({});
    await beginFailback();
    const outcome = await run(({ fw1 }) => {
      cluster.clock.setTimer(1_000, () => fw1.undrain());
      return fw1.drain();
    });
    expect(outcome).toMatch(/taken back/);
    expect(cluster.node('fw1').replicator.parts.departure.isDrained).toBe(false);
  });

  it.each([
    ['the MASTER', 'fw1'],
    ['a standby that forwards', 'fw2'],
  ])('does not drain %s if an undrain comes during the check', async (_, id) => {
    const { run, cluster, masters } = await guarded({});
    const { departure } = cluster.node(id).replicator.parts;
    vi.spyOn(departure, 'forwards', 'get').mockReturnValue(true);
    const outcome = await run((admins) => Promise.all([admins[id].drain(), admins[id].undrain()]));
    expect(outcome).toMatch(/taken back/);
    expect(departure.isDrained).toBe(false);
    expect(masters).toEqual([]);
  });

  it('does not delay the return of a failback that it waits for', async () => {
    const { run, masters, beginFailback } = await guarded({ result: 'failed' });
    await beginFailback();
    expect(await run(({ fw1 }) => fw1.transfer('fw2'))).toMatch(/has returned to fw1/);
    expect(masters).toEqual(['fw2', 'fw1', 'fw2', 'fw1']);
  });

  it('is made again if the first try may have been chance', async () => {
    const { run, masters, blockers } = await guarded({ isUnclear: true });
    expect(await run(({ fw1 }) => fw1.transfer('fw2'))).toBeNull();
    expect(masters).toEqual(['fw2', 'fw1', 'fw2']);
    expect(blockers.fw2.failure).toBeNull();
  });
});

it('a change of the rules ends a failure, but only once in ten minutes', () => {
  let nowMs = 0;
  const blockers = new MoveBlockers({ nowMs: () => nowMs });
  const failureAt = (ms) => {
    nowMs = ms;
    blockers.check();
    return blockers.failure;
  };
  blockers.noteChange();
  blockers.noteFailure({ message: 'first', blame: 'most' });
  expect(failureAt(1_600_000)).toBe('first');
  blockers.noteChange();
  expect(failureAt(1_601_000)).toBeNull();
  blockers.noteFailure({ message: 'second', blame: 'most' });
  blockers.noteChange();
  expect([2_200_000, 2_202_000].map(failureAt)).toEqual(['second', null]);
});

it('a bar ends by itself after an hour, and each further one in a row lasts twice as long', () => {
  const clock = { hours: 0, nowMs: () => clock.hours * 3_600_000 };
  const blockers = new MoveBlockers(clock);
  const hoursOfBar = () => {
    const start = clock.hours;
    blockers.noteFailure({ message: 'stalled', blame: 'some' });
    for (; blockers.bar !== null; blockers.check()) clock.hours += 0.5;
    return clock.hours - start;
  };
  expect([hoursOfBar(), hoursOfBar(), hoursOfBar()]).toEqual([1, 2, 4]);
  blockers.noteSuccess();
  expect(hoursOfBar()).toBe(1);
});
