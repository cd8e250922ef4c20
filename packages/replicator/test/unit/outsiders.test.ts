import { describe, expect, it } from 'vitest';
import { captureDefaults, type DomainOptions, type GroupOptions } from '../../src/base/options.ts';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { activeCluster, FakeCluster, type FakeNode } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

/** The filter of the nodes, narrowed to TCP outside of 10.9.0.0/16. */
const narrow: DomainOptions = {
  protocols: [6],
  ignorePrefixes: ['127.0.0.0/8', '10.9.0.0/16'],
  onlyPrefixes: [],
  zones: [],
  virtualAddresses: ['192.168.0.100', '192.168.1.100'],
  peerAddresses: ['10.77.0.1', '10.77.0.2', '10.77.0.3'],
};
const kept = flowOf({ sport: 1 });
const ignored = flowOf({ sport: 2, dst: '10.9.0.1' });
const udp = flowOf({ sport: 3, protocol: 17 });

async function restart(node: FakeNode, domain: DomainOptions): Promise<void> {
  node.kill();
  await node.start({ domain });
}

describe('a filter that changes while the nodes run', () => {
  const wide = { protocols: [6, 17], ignorePrefixes: [], onlyPrefixes: [], zones: [] };

  function reload({ replicator }: FakeNode, filter: Partial<DomainOptions>, marks = []): void {
    const { domain, capture } = replicator.options;
    replicator.reconfigure({ domain: { ...domain, ...filter }, capture: { ...capture, marks } });
  }

  it.each([
    ['fw1', 'fw2', 'fw3'],
    ['fw3', 'fw2', 'fw1'],
  ])('never deletes from the active kernel, reloaded on %s, %s, %s', async (...order) => {
    const cluster = await activeCluster();
    const active = cluster.node('fw1').kernel;
    for (const flow of [kept, ignored, udp]) active.born(flow);
    await cluster.clock.advance(100);
    for (const [filter, rows] of [
      [narrow, 1],
      [wide, 3],
    ] as const) {
      for (const id of order) {
        reload(cluster.node(id), filter);
        await cluster.clock.advance(500);
        expect(active.count()).toBe(3);
      }
      expect(cluster.nodes.map(({ table }) => table.size)).toEqual([rows, rows, rows]);
    }
    expect(cluster.nodes.map(({ kernel }) => kernel.count())).toEqual([3, 3, 3]);
  });

  it('admits the flows with a mark that passes now', async () => {
    const { clock, nodes } = await activeCluster();
    const [fw1, fw2] = nodes;
    reload(fw1, wide, [{ value: 7, mask: 7 }]);
    fw1.kernel.born(kept);
    await clock.advance(500);
    expect(fw2.kernel.has(kept)).toBe(false);
    reload(fw1, wide);
    await clock.advance(500);
    expect(fw2.kernel.has(kept)).toBe(true);
  });

  it('keeps the flows of a node that takes over with another filter than its predecessor', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2] = cluster.nodes as [FakeNode, FakeNode];
    for (const flow of [kept, ignored, udp]) fw1.kernel.born(flow);
    await cluster.clock.advance(100);
    reload(fw2, narrow);
    fw1.setRole('default', 'BACKUP');
    fw2.setRole('default', 'MASTER');
    await cluster.clock.advance(30_000);
    expect(fw2.table.size).toBe(1);
    expect(fw2.kernel.count()).toBe(3);
    await Promise.all([fw2.replicator.resyncNow(), cluster.clock.advance(100)]);
    expect(fw2.counters.kernelDigestsDifferent).toBe(0);
    reload(fw2, wide);
    await cluster.clock.advance(500);
    expect(cluster.nodes.map(({ kernel }) => kernel.count())).toEqual([3, 3, 3]);
  });
});

describe('K1 rows that have fallen out of the domain', () => {
  it('K1 domain: they leave the table by the active node, whose kernel keeps the flows', async () => {
    const cluster = await activeCluster();
    const [fw1, fw2, fw3] = cluster.nodes as [FakeNode, FakeNode, FakeNode];
    for (const flow of [kept, ignored, udp]) fw1.kernel.born(flow);
    await cluster.clock.advance(100);
    await restart(fw3, narrow);
    await cluster.clock.advance(30_000);
    // What a standby thinks of it does not matter.
    expect(fw2.table.size).toBe(3);
    await restart(fw1, narrow);
    await cluster.clock.advance(30_000);
    for (const { table } of cluster.nodes) {
      expect(table.size).toBe(1);
      expect(table.find(kept)).toBeGreaterThanOrEqual(0);
    }
    expect(fw1.kernel.count()).toBe(3);
    // The one still replicates such flows; to the other they are a node's own by now.
    expect(fw2.kernel.count()).toBe(1);
    expect(fw3.kernel.count()).toBe(3);
    const { length } = cluster.log;
    await cluster.clock.advance(60_000);
    const since = cluster.commands().slice(length);
    expect(since.filter(({ kind }) => kind === CommandKind.batch)).toEqual([]);
  });

  it('K1 domain: more than a window has room for go in one epoch', async () => {
    const cluster = await activeCluster();
    const fw1 = cluster.node('fw1');
    for (let sport = 1; sport <= 600; sport += 1) {
      fw1.kernel.born(flowOf({ sport, protocol: 17, timeoutSeconds: 600 }));
    }
    await cluster.clock.advance(1_000);
    expect(fw1.table.size).toBe(600);
    fw1.kill();
    const capture = { ...captureDefaults, pendingFlowsMax: 500, windowOperationsMax: 50 };
    await fw1.start({ domain: narrow, capture });
    await cluster.clock.advance(30_000);
    for (const { table } of cluster.nodes) expect(table.size).toBe(0);
    expect(fw1.counters.captureRestarts).toBe(0);
  });

  it.each([17, 6])(
    "K1 domain: a flow (protocol %i) at an address that is a member's by now goes when its time is over and no kernel has it",
    async (protocol) => {
      const cluster = await activeCluster();
      const fw1 = cluster.node('fw1');
      const [alive, over] = [1, 2].map((sport) =>
        flowOf({ sport, protocol, dst: '192.168.7.7', timeoutSeconds: 60 }),
      ) as [typeof udp, typeof udp];
      for (const flow of [alive, over]) fw1.kernel.born(flow);
      await cluster.clock.advance(100);
      cluster.node('fw3').setAddresses(['192.168.7.7']);
      await cluster.clock.advance(1_000);
      fw1.kernel.died(over);
      await cluster.clock.advance(30_000);
      expect(fw1.table.size).toBe(2);
      await cluster.clock.advance(60_000);
      expect(fw1.table.size).toBe(1);
      expect(fw1.table.find(alive)).toBeGreaterThanOrEqual(0);
      expect(cluster.node('fw3').kernel.has(over)).toBe(true);
    },
  );

  it("K1 domain: another group's rows are not this one's to remove", async () => {
    const groups: readonly GroupOptions[] = ['100', '101'].map((last) => ({
      name: last,
      select: { zones: [], prefixes: [`192.168.1.${last}/32`] },
      virtualAddresses: [],
    }));
    const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3'], [], groups).start();
    cluster.node('fw1').setRole('100', 'MASTER');
    cluster.node('fw2').setRole('101', 'MASTER');
    await cluster.clock.advance(500);
    const virtualAddresses = ['192.168.1.100', '192.168.1.101'];
    for (const [id, natTo] of [
      ['fw1', '192.168.1.100'],
      ['fw2', '192.168.1.101'],
    ] as const) {
      cluster.node(id).kernel.born(flowOf({ protocol: 17, natTo, sport: Number(id.slice(2)) }));
    }
    await cluster.clock.advance(500);
    expect(cluster.node('fw3').table.size).toBe(2);
    await restart(cluster.node('fw1'), { ...narrow, virtualAddresses });
    await cluster.clock.advance(30_000);
    const { table } = cluster.node('fw3');
    expect(table.size).toBe(1);
    expect(table.find(flowOf({ protocol: 17, sport: 2 }))).toBeGreaterThanOrEqual(0);
  });
});
