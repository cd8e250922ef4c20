import { describe, expect, it, vi } from 'vitest';
import { pause } from '../../src/base/tasks.ts';
import { Admin } from '../../src/operator/admin.ts';
import { Admins } from '../support/admins.ts';
import { activeCluster, type FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

async function clusterWithFlows(): Promise<FakeCluster> {
  const cluster = await activeCluster();
  for (let sport = 1; sport <= 20; sport += 1) cluster.node('fw1').kernel.born(flowOf({ sport }));
  await cluster.clock.advance(200);
  return cluster;
}

const adminOf = (cluster: FakeCluster, id: string): Admin =>
  new Admin({ vrrpMode: 'follow', transferTimeoutMs: 1_000 }, cluster.node(id).replicator);

describe('deleting flows', () => {
  it('on the active node ends what matches in all tables and kernels, and nothing else', async () => {
    const cluster = await clusterWithFlows();
    expect(
      await new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: { sport: 7 } })),
    ).toHaveProperty('flows', 1);
    await cluster.clock.advance(200);
    for (const id of ['fw1', 'fw2', 'fw3']) {
      const { flows } = await adminOf(cluster, id).flowPage({}, 0, 100);
      expect(flows.map((flow) => flow.original.sport).sort()).not.toContain(7);
      expect(flows).toHaveLength(19);
      expect(cluster.node(id).kernel.entries.size).toBe(19);
    }
  });

  it.each([
    ['a delete', {}],
    ['a mark', { mark: 1 }],
  ])('the pages of %s share their commits', async (_, change) => {
    const cluster = await activeCluster();
    cluster.takesDirect = true;
    const { kernel, counters } = cluster.node('fw1');
    for (let sport = 1; sport <= 2_000; sport += 1) kernel.born(flowOf({ sport }));
    await cluster.clock.advance(2_000);
    // As in a real kernel, a page takes time.
    const execute = kernel.execute.bind(kernel);
    kernel.execute = async (batch) => {
      await pause(cluster.clock, 5);
      return execute(batch);
    };
    const before = counters.batchesProposed;
    expect(
      await new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: {}, ...change })),
    ).toMatchObject({ flows: 2_000, unconfirmed: [] });
    expect(counters.batchesProposed - before).toBeLessThanOrEqual(3);
  });

  it('ends in the table what the kernel has lost already, and keeps what the kernel refuses to delete', async () => {
    const cluster = await clusterWithFlows();
    const { kernel } = cluster.node('fw1');
    kernel.refuses = (verb, flow) =>
      verb === 'delete' ? (flow.originalL4 >>> 16 === 1 ? 2 : 1) : 0;
    await expect(
      new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: {} })),
    ).rejects.toMatchObject({
      code: 'incomplete',
    });
    await cluster.clock.advance(200);
    const { flows } = await adminOf(cluster, 'fw2').flowPage({}, 0, 100);
    expect(flows).toHaveLength(19);
  });

  it('by protocol, which is a name or a number', async () => {
    const cluster = await clusterWithFlows();
    expect(
      await new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: { proto: '17' } })),
    ).toHaveProperty('flows', 0);
    expect(
      await new Admins(cluster).ask('fw1', (it) =>
        it.orderFlows({ query: { proto: '6', sport: 1 } }),
      ),
    ).toHaveProperty('flows', 1);
    expect(
      await new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: { proto: 'TCP' } })),
    ).toHaveProperty('flows', 19);
  });

  it('by key ends that one', async () => {
    const cluster = await clusterWithFlows();
    const admin = adminOf(cluster, 'fw1');
    const key = (await admin.flowPage({ sport: 3 }, 0, 1)).flows[0]!.key;
    expect(
      await new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: { key } })),
    ).toHaveProperty('flows', 1);
    expect(
      await new Admins(cluster).ask('fw1', (it) =>
        it.orderFlows({ query: { key: '02'.repeat(16) } }),
      ),
    ).toHaveProperty('flows', 0);
    expect(
      await new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: { key: '02' } })),
    ).toHaveProperty('flows', 0);
    await cluster.clock.advance(200);
    const { flows } = await adminOf(cluster, 'fw2').flowPage({}, 0, 100);
    expect(flows).toHaveLength(19);
    expect(flows.map((flow) => flow.key)).not.toContain(key);
  });

  it('is refused on a standby', async () => {
    const cluster = await clusterWithFlows();
    await expect(adminOf(cluster, 'fw2').orderFlows({ query: {} })).rejects.toMatchObject({
      code: 'not-active',
    });
    expect(cluster.node('fw2').kernel.entries.size).toBe(20);
  });
});

describe('marking flows', () => {
  it('K16 on the active node is intent: the mark is in all tables and kernels, and nothing else is changed', async () => {
    const cluster = await clusterWithFlows();
    const before = (await adminOf(cluster, 'fw2').flowPage({ sport: 7 }, 0, 1)).flows[0];
    expect(
      await new Admins(cluster).ask('fw1', (it) =>
        it.orderFlows({ query: { sport: 7 }, mark: 0xffff_ffff }),
      ),
    ).toHaveProperty('flows', 1);
    await cluster.clock.advance(200);
    for (const id of ['fw1', 'fw2', 'fw3']) {
      const { flows } = await adminOf(cluster, id).flowPage({ mark: 0xffff_ffff }, 0, 100);
      expect(flows).toEqual([{ ...before, mark: 0xffff_ffff }]);
      const marks = [...cluster.node(id).kernel.entries.values()].map(({ mark }) => mark >>> 0);
      expect(marks.filter((mark) => mark === 0xffff_ffff)).toHaveLength(1);
    }
  });

  it('leaves the table as it was where the kernel refuses or lacks the flow', async () => {
    const cluster = await clusterWithFlows();
    cluster.node('fw1').kernel.refuses = (verb, flow) =>
      verb === 'mark' ? (flow.originalL4 >>> 16 === 1 ? 2 : 1) : 0;
    await expect(
      new Admins(cluster).ask('fw1', (it) => it.orderFlows({ query: {}, mark: 5 })),
    ).rejects.toMatchObject({ code: 'incomplete' });
    await cluster.clock.advance(200);
    expect((await adminOf(cluster, 'fw2').flowPage({ mark: 5 }, 0, 100)).flows).toEqual([]);
    expect((await adminOf(cluster, 'fw2').flowPage({}, 0, 100)).flows).toHaveLength(20);
  });

  it('is refused on a standby', async () => {
    const cluster = await clusterWithFlows();
    await expect(adminOf(cluster, 'fw2').orderFlows({ query: {}, mark: 5 })).rejects.toMatchObject({
      code: 'not-active',
    });
  });
});

describe('pages of flows', () => {
  it('join to the whole table, each flow once, whatever the size of a page', async () => {
    const cluster = await clusterWithFlows();
    const admin = adminOf(cluster, 'fw2');
    for (const limit of [1, 3, 20, 50]) {
      const seen: (number | undefined)[] = [];
      for (let cursor: number | null = 0; cursor !== null; ) {
        const page = await admin.flowPage({}, cursor, limit);
        expect(page.flows.length).toBeLessThanOrEqual(limit);
        seen.push(...page.flows.map((flow) => flow.original.sport));
        cursor = page.next;
      }
      expect(seen.sort((a, b) => a! - b!)).toEqual(Array.from({ length: 20 }, (_, at) => at + 1));
    }
  });

  it('hold what matches only', async () => {
    const cluster = await clusterWithFlows();
    const { flows, next } = await adminOf(cluster, 'fw1').flowPage({ sport: 3 }, 0, 1);
    expect({ sports: flows.map((flow) => flow.original.sport), next }).toEqual({
      sports: [3],
      next: null,
    });
  });
});

describe('a linearizable read', () => {
  it('waits for the commit index that a confirmed leader names, and is refused without a quorum', async () => {
    const cluster = await clusterWithFlows();
    await expect(adminOf(cluster, 'fw3').barrier()).resolves.toBeUndefined();
    cluster.node('fw3').connected = false;
    const refused = expect(adminOf(cluster, 'fw3').barrier()).rejects.toMatchObject({
      code: 'no-quorum',
      message: expect.stringContaining('has no quorum'),
    });
    await cluster.clock.advance(2_100);
    await refused;
  });

  it('outlasts an election: first the leader does not answer, then there is none', async () => {
    const cluster = await clusterWithFlows();
    const fw3 = cluster.node('fw3');
    vi.spyOn(fw3, 'readIndex').mockRejectedValueOnce(new Error('no answer from the leader'));
    const read = adminOf(cluster, 'fw3').barrier();
    cluster.leader = '';
    await cluster.clock.advance(900);
    cluster.elect('fw2');
    await cluster.clock.advance(100);
    await expect(read).resolves.toBeUndefined();
  });
});
