import { describe, expect, it, vi } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { MoveBlockers } from '../../src/moves/move-blockers.ts';
import { beginMove } from '../../src/moves/supervisor/supervisor-topic.ts';
import { Admin } from '../../src/operator/admin.ts';
import { FakeCluster } from '../support/fake-cluster.ts';

const difference = {
  code: 'rules-differ',
  message: 'Only fw2 has a rule.',
  sides: [['fw1', 'fw3'], ['fw2']],
};

/** fw1 is active. VRRP follows each handover, and a drain. The origin's judge gives that result. */
async function guarded({ problems = [], result = 'passed', mustReturn = result === 'failed' }) {
  const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3']).start();
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(1_000);
  const [blockers, admins, actions, masters] = [{}, {}, [], []];
  const traffic = { result, message: 'Sessions stalled.', interfaces: [] };
  const follow = async (state) => {
    while (state() === 'pending') await new Promise((it) => cluster.clock.setTimer(50, it));
    return mustReturn;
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
      watchTraffic: async () => ({ follow, conclude: async () => traffic, close: async () => {} }),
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
    const plan = { id: 'failback', kind: 'failback', groups: ['default'], targets: ['fw2'] };
    await cluster.node('fw1').replicator.parts.calls.ask('fw1', beginMove, plan);
    cluster.clock.setTimer(3_000, () => makeMaster('fw2'));
  };
  return { cluster, blockers, actions, masters, run, beginFailback };
}

describe('a planned move', () => {
  it('M2: is refused if the target has other rules, unless it is forced', async () => {
    const { run, masters } = await guarded({ problems: [difference] });
    expect(await run(({ fw3 }) => fw3.transfer('fw2'))).toMatch(/Only fw2 has a rule.*--force/);
    expect(masters).toEqual([]);
    expect(await run(({ fw3 }) => fw3.transfer('fw2', null, true))).toBeNull();
    expect(masters).toEqual(['fw2']);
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
    const { run, masters, blockers, actions, cluster } = await guarded({ result: 'failed' });
    expect(await run(command)).toMatch(/has returned to fw1.*Sessions stalled/);
    expect(masters).toEqual(['fw2', 'fw1']);
    expect(cluster.node('fw1').replicator.parts.departure.isDrained).toBe(false);
    expect(blockers.fw2.failure).toBe('Sessions stalled.');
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

  it('is made again if the stopped sessions do not resume on the origin either', async () => {
    const { run, masters, blockers } = await guarded({ result: 'untested', mustReturn: true });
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
  blockers.noteFailure('first');
  expect(failureAt(3_600_000)).toBe('first');
  blockers.noteChange();
  expect(failureAt(3_601_000)).toBeNull();
  blockers.noteFailure('second');
  blockers.noteChange();
  expect([4_200_000, 4_202_000].map(failureAt)).toEqual(['second', null]);
});
