import { describe, expect, it } from 'vitest';
import { site } from '../support/copying-site.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf, Status } from '../support/flows.ts';

const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });
const isCaughtUp = ({ replicator, table }) =>
  replicator.first.applier.kernelIndex >= table.localIndex(table.find(flowOf()));

describe('a row that a standby cannot write at once', () => {
  it('is written when the unanswered SYN with its NAT port is a second old', async () => {
    const { clock, nodes } = await activeCluster();
    const [fw1, fw2] = nodes;
    fw2.kernel.born(use(5_000, { sport: 2, state: 1, status: Status.confirmed }));
    fw1.kernel.born(use(5_000));
    await clock.advance(500);
    expect([fw2.kernel.has(flowOf()), isCaughtUp(fw2)]).toEqual([false, false]);
    await clock.advance(1_000);
    expect([fw2.kernel.has(flowOf()), isCaughtUp(fw2)]).toEqual([true, true]);
  });

  it("is not caught up with while the record of the tuple's earlier connection is undecided", async () => {
    const { cluster, clock, fw1, fw2 } = await site();
    cluster.takesDirect = false;
    fw2.kernel.born(use(5_000, { protocol: 17 }));
    fw1.kernel.unobserved(use(5_001, { protocol: 17 }));
    await Promise.all([fw1.replicator.resyncNow(), clock.advance(200)]);
    const { applier } = fw2.replicator.first;
    const index = fw2.table.localIndex(fw2.table.find(flowOf({ protocol: 17 })));
    expect(applier.kernelIndex).toBeLessThan(index);
    cluster.takesDirect = true;
    await clock.advance(800);
    expect(fw2.kernel.get(flowOf({ protocol: 17 }))?.replyL4).toBe(use(5_001).replyL4);
    expect(applier.kernelIndex).toBeGreaterThanOrEqual(index);
  });

  it('is left to a resync after two seconds', async () => {
    const { clock, nodes } = await activeCluster();
    const [fw1, fw2] = nodes;
    fw2.kernel.refuses = (verb, { protocol }) => (verb === 'create' && protocol === 6 ? 17 : 0);
    fw1.kernel.born(use(5_000));
    await clock.advance(2_000);
    fw2.kernel.log.length = 0;
    await clock.advance(500);
    expect([fw2.kernel.log, isCaughtUp(fw2)]).toEqual([[], true]);
  });
});

it("a standby does not delete a connection after writing it, for the tuple's earlier one", async () => {
  const { clock, nodes } = await activeCluster();
  const [fw1, fw2] = nodes;
  fw1.kernel.born(use(5_000));
  await clock.advance(200);
  fw2.kernel.pause();
  for (const port of [5_001, 5_002]) {
    fw1.kernel.died(use(port - 1, { state: 7 }));
    fw1.kernel.born(use(port, { status: Status.confirmed, state: 1 }));
    fw1.kernel.changed(use(port));
    await clock.advance(200);
  }
  fw2.kernel.log.length = 0;
  fw2.kernel.resume();
  await clock.advance(200);
  const { log } = fw2.kernel;
  expect(log.lastIndexOf('delete 40000')).toBeLessThan(log.indexOf('create 40000'));
  expect(fw2.kernel.get(flowOf())?.replyL4).toBe(use(5_002).replyL4);
});

it('a row that a newer one has kept from its NAT port is written when that is deleted', async () => {
  const { clock, nodes } = await activeCluster();
  const [fw1, fw2] = nodes;
  const [older, newer] = [use(5_000), use(5_000, { sport: 2 })];
  for (const flow of [older, newer]) {
    fw1.kernel.born(flow);
    await clock.advance(200);
  }
  expect([older, newer].map((it) => fw2.kernel.has(it))).toEqual([false, true]);
  fw1.kernel.died(newer);
  await clock.advance(200);
  expect([older, newer].map((it) => fw2.kernel.has(it))).toEqual([true, false]);
});
