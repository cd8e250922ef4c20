import { describe, expect, it } from 'vitest';
import { applierDefaults, captureDefaults } from '../../src/base/options.ts';
import { Admin } from '../../src/operator/admin.ts';
import type { VerifyReport } from '../../src/views/admin-port.ts';
import { expected, session } from '../support/expectations.ts';
import { activeCluster, type FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';
import { settle } from '../support/manual-clock.ts';

const shadow = { applier: { ...applierDefaults, writesKernel: false } };

/** `fw1` is active; the nodes named only watch their kernels, from their start on. */
async function clusterWatchedBy(...ids: readonly string[]): Promise<FakeCluster> {
  const cluster = await activeCluster();
  for (const id of ids) {
    const node = cluster.node(id);
    node.kill();
    await node.start(shadow);
  }
  await cluster.clock.advance(1_000);
  return cluster;
}

async function verify(cluster: FakeCluster): Promise<VerifyReport> {
  const { replicator } = cluster.node('fw1');
  const admin = new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, replicator);
  let report: VerifyReport | null = null;
  void admin.verify(false).then((it) => {
    report = it;
  });
  for (let waitedMs = 0; report === null && waitedMs < 90_000; waitedMs += 100) {
    await cluster.clock.advance(100);
    await settle();
  }
  return report!;
}

const groupOf = (cluster: FakeCluster, id: string) => cluster.node(id).replicator.first;

describe('K10 a node that does not write its kernel (kernel.apply: false)', () => {
  it('as a standby follows the table, leaves its kernel alone and is not ready, with the reason', async () => {
    const cluster = await clusterWatchedBy('fw2');
    const [fw1, fw2, fw3] = ['fw1', 'fw2', 'fw3'].map((id) => cluster.node(id));
    const { log } = fw2!.kernel;
    fw2!.kernel.unobserved(flowOf({ sport: 99 }));
    for (let sport = 1; sport <= 5; sport += 1) fw1!.kernel.born(flowOf({ sport }));
    await cluster.clock.advance(200);
    fw1!.kernel.died(flowOf({ sport: 5 }));
    fw1!.kernel.born(session());
    fw1!.kernel.expects(expected(5001));
    // Longer than the pause between two comparisons.
    await cluster.clock.advance(40_000);
    expect([fw2!.table.size, fw3!.kernel.count()]).toEqual([5, 5]);
    expect(fw3!.kernel.expectations.size).toBe(1);
    expect(log).toEqual([]);
    expect(fw2!.counters.reconcileRepairs).toBe(0);
    expect(fw2!.kernel.count()).toBe(1);
    expect(groupOf(cluster, 'fw2').isReady).toBe(false);
    expect(groupOf(cluster, 'fw2').notReadyReason).toMatch(/^kernel\.apply is false/);
    expect(fw2!.trackFile).toBe(0);
    expect(JSON.stringify(fw2!.warnings)).not.toContain('still not ready');
    expect(groupOf(cluster, 'fw3').isReady).toBe(true);
  });

  it('tells verify what its kernel, filled by somebody else, has otherwise than the table', async () => {
    const cluster = await clusterWatchedBy('fw2');
    const { kernel } = cluster.node('fw2');
    for (let sport = 1; sport <= 3; sport += 1) {
      cluster.node('fw1').kernel.born(flowOf({ sport }));
      kernel.unobserved(flowOf({ sport }));
    }
    await cluster.clock.advance(200);
    expect((await verify(cluster)).equal).toBe(true);
    kernel.vanished(flowOf({ sport: 1 }));
    kernel.unobserved(flowOf({ sport: 99 }));
    expect((await verify(cluster)).nodes).toContainEqual(
      expect.objectContaining({ node: 'fw2', missing: 1, extra: 1, different: 0 }),
    );
    expect(kernel.log).toEqual([]);
  });

  it('that VRRP makes MASTER captures from its kernel, and still writes nothing', async () => {
    const cluster = await clusterWatchedBy('fw1', 'fw2', 'fw3');
    const [fw1, fw2] = [cluster.node('fw1'), cluster.node('fw2')];
    fw1.kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(200);
    fw1.setVrrp('BACKUP');
    fw2.setVrrp('MASTER');
    await cluster.clock.advance(15_000);
    fw2.kernel.born(flowOf({ sport: 2, protocol: 17 }));
    await cluster.clock.advance(200);
    expect(fw2.replicator.first.isActive).toBe(true);
    expect(cluster.node('fw3').table.find(flowOf({ sport: 2, protocol: 17 }))).not.toBe(-1);
    for (const { kernel } of cluster.nodes) expect(kernel.log).toEqual([]);
    expect(groupOf(cluster, 'fw2').notReadyReason).toMatch(/^kernel\.apply is false/);
  });

  it('does not bring back what another program deleted, whatever foreignDeletes says (rule K16)', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    fw1.kill();
    await fw1.start({ ...shadow, capture: { ...captureDefaults, foreignDeletes: 'restore' } });
    await cluster.clock.advance(1_000);
    fw1.kernel.born(flowOf({ sport: 1 }));
    await cluster.clock.advance(200);
    fw1.kernel.deletedBy(9, flowOf({ sport: 1 }));
    await cluster.clock.advance(2_000);
    expect(fw1.kernel.count()).toBe(0);
    expect(fw1.kernel.log).toEqual([]);
  });
});
