import { describe, expect, it } from 'vitest';
import { readinessDefaults } from '../../src/base/options.ts';
import { activeCluster, FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const reasonOf = (node: FakeNode): string | null => node.replicator.groups[0]!.notReadyReason;

describe('V2 ready is sticky', () => {
  it('V2 ready is sticky: elections and a quorum that is gone for less than three seconds do not end it', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    cluster.elect('fw3');
    fw2.connected = false;
    await cluster.clock.advance(readinessDefaults.quorumLostMs - 200);
    expect(fw2.trackFile).toBe(1);
    fw2.connected = true;
    fw2.catchUp();
    await cluster.clock.advance(1_000);
    fw2.connected = false;
    await cluster.clock.advance(readinessDefaults.quorumLostMs + 200);
    expect(fw2.trackFile).toBe(0);
    fw2.connected = true;
    fw2.catchUp();
    await cluster.clock.advance(500);
    expect(fw2.trackFile).toBe(1);
  });

  it("V2 ready is sticky: another node's activation ends it on a node whose kernel is not level", async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
    fw3.kernel.pause();
    fw1.kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(200);
    expect([fw1.trackFile, fw3.trackFile]).toEqual([1, 1]);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(200);
    expect([fw1.trackFile, fw2.trackFile, fw3.trackFile]).toEqual([1, 1, 0]);
    expect(reasonOf(fw3)).toMatch(/kernel has caught up to index \d+ of \d+/);
    fw3.kernel.resume();
    await cluster.clock.advance(300);
    expect(fw3.trackFile).toBe(1);
  });

  it('V2 ready is sticky: a drain ends it until it is taken back, and says so', async () => {
    const cluster = await activeCluster();
    const fw2 = cluster.node('fw2');
    await fw2.replicator.drain();
    expect(fw2.trackFile).toBe(0);
    expect(reasonOf(fw2)).toMatch(/drained by an operator/);
    await cluster.clock.advance(1_000);
    expect(fw2.trackFile).toBe(0);
    expect(cluster.node('fw1').state.member('fw2')?.ready).toBe(false);
    fw2.replicator.undrain();
    await cluster.clock.advance(500);
    expect(fw2.trackFile).toBe(1);
  });

  it('V2 a node that is not ready by its deadline says why, once', async () => {
    const cluster = await activeCluster();
    const fw3 = cluster.node('fw3');
    fw3.connected = false;
    await cluster.clock.advance(60_000);
    const late = fw3.warnings.filter((it) => JSON.stringify(it).includes('still not ready'));
    expect(late).toMatchObject([{ reason: expect.stringMatching(/waiting for a quorum/) }]);
  });
});

describe('drain before maintenance', () => {
  it('resolves when another node is active, and leadership has gone too', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    const drained = fw1.replicator.drain();
    await cluster.clock.advance(200);
    expect(fw1.trackFile).toBe(0);
    fw2.setVrrp('MASTER');
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(200);
    await drained;
    expect(cluster.leader).toBe('fw2');
  });

  it('that was taken back on a node that lost MASTER meanwhile ends its epoch', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    void fw1.replicator.drain().catch(() => undefined);
    await cluster.clock.advance(100);
    fw1.setVrrp('BACKUP');
    await cluster.clock.advance(100);
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw1', released: false });
    fw1.replicator.undrain();
    await cluster.clock.advance(200);
    expect(fw1.state.group('default').released).toBe(true);
  });

  it('is refused when nobody is ready to take over, and taken back when nobody does', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const drained = expect(fw1.replicator.drain()).rejects.toMatchObject({
      code: 'transfer-failed',
    });
    await cluster.clock.advance(6_000);
    await drained;
    expect(fw1.trackFile).toBe(1);
    await Promise.all([
      cluster.node('fw2').replicator.drain(),
      cluster.node('fw3').replicator.drain(),
    ]);
    await cluster.clock.advance(300);
    await expect(fw1.replicator.drain()).rejects.toMatchObject({ code: 'not-ready' });
    expect(fw1.trackFile).toBe(1);
  });
});

it('V11 a failback is called off when the MASTER falls silent, before VRRP completes it', async () => {
  const cluster = await activeCluster();
  const [fw1, fw2, fw3] = cluster.nodes;
  fw2.kill();
  await fw2.start();
  for (const node of cluster.nodes) {
    const ready = node === fw2 ? 150 : 140;
    node.replicator.first.activity.priority = { ready, current: ready, weight: 20 };
  }
  await cluster.clock.advance(500);
  expect(fw2.trackFile).toBe(1);
  fw1.kill();
  await cluster.clock.advance(800);
  expect([fw2.trackFile, fw3.trackFile]).toEqual([0, 1]);
});

it.each([
  [null, 0],
  [{ ready: 140, current: 140, weight: 20 }, 1],
])(
  'V11 the only member, MASTER with the priority %j, leaves %i at its exit',
  async (priority, value) => {
    const {
      nodes: [fw1],
      clock,
    } = new FakeCluster(['fw1']);
    await fw1.start();
    fw1.replicator.first.activity.priority = priority;
    fw1.setVrrp('MASTER');
    await clock.advance(1_000);
    await Promise.all([fw1.replicator.leave(), clock.advance(10_000)]);
    expect(fw1.trackFile).toBe(value);
  },
);

describe('V5 no quorum', () => {
  it('V5 no quorum: the holder serves and captures, keeps its track file while it is not ready, and activates anew when the quorum is back', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const { epoch } = fw1.state.group('default');
    fw1.connected = false;
    await cluster.clock.advance(2_000);
    expect(fw1.trackFile).toBe(1);
    fw1.kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(2_000);
    expect([fw1.trackFile, fw1.replicator.first.isReady]).toEqual([1, false]);
    expect(fw1.replicator.first.applier.mode).toBe('active');
    fw1.connected = true;
    fw1.catchUp();
    await cluster.clock.advance(2_000);
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw1', released: false });
    expect(fw1.state.group('default').epoch).toBeGreaterThan(epoch);
    expect(cluster.node('fw2').table.size).toBe(1);
    expect(fw1.trackFile).toBe(1);
  });

  it('V5 no quorum: also when nobody could end its epoch meanwhile', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    const { epoch } = fw1.state.group('default');
    for (const node of cluster.nodes) node.connected = false;
    await cluster.clock.advance(4_000);
    for (const node of cluster.nodes) {
      node.connected = true;
      node.catchUp();
    }
    await cluster.clock.advance(1_000);
    expect(fw1.state.group('default')).toMatchObject({ node: 'fw1', epoch: epoch + 1 });
  });
});
