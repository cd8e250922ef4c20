import { describe, expect, it } from 'vitest';
import type { VrrpMode } from '../../src/base/options.ts';
import { FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const WITHDRAW_MS = 2_000;

function giveRouteSink(node: FakeNode, withdrawn: boolean): void {
  node.routeSink = {
    signals: { active: false, ready: false, wasReady: false, withdrawn },
    status: { announces: 'last-resort', missingRouters: [], error: null },
    withdrawMs: WITHDRAW_MS,
    set(signals) {
      Object.assign(this, { signals });
    },
  };
}

function signalsOf({ routeSink }: FakeNode): string {
  return Object.entries(routeSink!.signals)
    .flatMap(([name, isOn]) => (isOn ? name : []))
    .join(' ');
}

/** fw1 is active. */
async function site(vrrpMode: VrrpMode | null = null) {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  const [fw1, fw2, fw3] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
  cluster.takesDirect = true;
  for (const node of cluster.nodes) {
    giveRouteSink(node, true);
    await node.start({ vrrpMode });
    const follow = () => node.setVrrp(cluster.leader === node.id ? 'MASTER' : 'BACKUP');
    if (vrrpMode === null) node.onChange(follow);
  }
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(4_000);
  return { cluster, clock: cluster.clock, fw1, fw2, fw3 };
}

function watch(promise: Promise<void>): { isDone: boolean } {
  const watched = { isDone: false };
  void promise.then(() => Object.assign(watched, { isDone: true }));
  return watched;
}

describe('the signals to a routing daemon', () => {
  it('follow readiness, and keep a node without a quorum above a last resort', async () => {
    const { cluster, clock, fw3 } = await site();
    const ready = 'ready wasReady';
    expect(cluster.nodes.map(signalsOf)).toEqual([`active ${ready}`, ready, ready]);
    fw3.connected = false;
    await clock.advance(4_000);
    expect(signalsOf(fw3)).toBe('wasReady');
  });

  it('V11 a MASTER that is cut off keeps routes and VIPs; the standbys stay ready in case its daemon is dead', async () => {
    const { cluster, clock, fw1 } = await site('follow');
    cluster.leader = 'fw2';
    fw1.connected = false;
    await clock.advance(10_000);
    expect(signalsOf(fw1)).toBe('active wasReady');
    expect(cluster.nodes.map(({ trackFile }) => trackFile)).toEqual([1, 1, 1]);
    expect(fw1.replicator.first.state.trackAgeMs).toBe(0);
  });

  it.each([true, false])(
    'stay as they were left until the node is ready: withdrawn %s',
    async (withdrawn) => {
      const { nodes, clock } = new FakeCluster(['fw1', 'fw2', 'fw3']);
      const fw2 = nodes[1]!;
      giveRouteSink(fw2, withdrawn);
      fw2.connected = false;
      await fw2.start();
      await clock.advance(5_000);
      expect(signalsOf(fw2)).toBe(withdrawn ? 'withdrawn' : '');
    },
  );

  it('a standby that stops waits for the routers, and for its last report', async () => {
    const { cluster, clock, fw2, fw3 } = await site();
    const left = watch(fw2.replicator.leave());
    await clock.advance(WITHDRAW_MS - 100);
    expect(signalsOf(fw2)).toBe('withdrawn');
    cluster.takesDirect = false;
    fw2.kernel.born(flowOf());
    await clock.advance(500);
    fw2.replicator.undrain();
    expect([left.isDone, signalsOf(fw2)]).toEqual([false, 'withdrawn']);
    cluster.takesDirect = true;
    await clock.advance(400);
    expect([left.isDone, fw3.kernel.has(flowOf())]).toEqual([true, true]);
  });

  it('without VRRP, a drain of the leader moves the routes and then the epoch', async () => {
    const { clock, fw1 } = await site();
    const drained = watch(fw1.replicator.drain());
    await clock.advance(WITHDRAW_MS - 100);
    expect([signalsOf(fw1), fw1.state.group('default').node]).toEqual(['withdrawn', 'fw1']);
    await clock.advance(1_000);
    expect([drained.isDone, fw1.state.group('default').node]).toEqual([true, 'fw2']);
    fw1.replicator.undrain();
    await clock.advance(1_000);
    expect(signalsOf(fw1)).toBe('ready wasReady');
  });

  it('with VRRP, a drain keeps `active` as long as the VIPs, and waits for the routers again', async () => {
    const { clock, fw1, fw2 } = await site('follow');
    const drained = watch(fw1.replicator.drain());
    await clock.advance(WITHDRAW_MS + 500);
    expect([signalsOf(fw1), fw1.trackFile]).toEqual(['active withdrawn', 0]);
    fw2.setVrrp('MASTER');
    fw1.setVrrp('BACKUP');
    await clock.advance(WITHDRAW_MS - 100);
    expect([signalsOf(fw1), drained.isDone]).toEqual(['withdrawn', false]);
    await clock.advance(300);
    expect(drained.isDone).toBe(true);
  });

  it('a drain that is taken back or fails announces again', async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    const takenBack = expect(fw2.replicator.drain()).rejects.toThrow('taken back');
    await clock.advance(500);
    fw2.replicator.undrain();
    cluster.unfit.add('fw2').add('fw3');
    const failed = expect(fw1.replicator.drain()).rejects.toThrow('no other node has taken over');
    await Promise.all([takenBack, failed, clock.advance(15_000)]);
    expect([fw1, fw2].map(signalsOf)).toEqual(['active ready wasReady', 'ready wasReady']);
  });

  it('the last node refuses a drain, and stops without withdrawing', async () => {
    const { cluster, clock, fw3 } = await site();
    for (const node of cluster.nodes) node.connected = false;
    await clock.advance(4_000);
    await expect(fw3.replicator.drain()).rejects.toMatchObject({ code: 'not-ready' });
    await Promise.all([fw3.replicator.leave(), clock.advance(WITHDRAW_MS)]);
    expect(signalsOf(fw3)).toBe('wasReady');
  });
});
