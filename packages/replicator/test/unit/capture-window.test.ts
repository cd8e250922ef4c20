import { expect, it } from 'vitest';
import { captureDefaults } from '../../src/base/options.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const { windowMsMin } = captureDefaults;

it('the first batch leaves at once, the next one a while behind it with what came meanwhile', async () => {
  const cluster = await activeCluster();
  const { kernel, replicator, counters } = cluster.node('fw1');
  const { capture } = replicator.first.parts;
  await cluster.clock.advance(1_000);
  const before = counters.batchesProposed;
  kernel.born(flowOf({ sport: 1 }));
  await cluster.clock.advance(0);
  expect(counters.batchesProposed).toBe(before + 1);
  expect(capture.window.outbox.lastApplied).toBe(capture.window.outbox.lastProposed);
  for (let sport = 2; sport <= windowMsMin; sport += 1) {
    kernel.born(flowOf({ sport }));
    await cluster.clock.advance(1);
    expect(counters.batchesProposed).toBe(before + 1);
  }
  await cluster.clock.advance(1);
  expect(counters.batchesProposed).toBe(before + 2);
  for (const id of ['fw1', 'fw2', 'fw3']) {
    for (let sport = 1; sport <= windowMsMin; sport += 1) {
      expect(cluster.node(id).table.find(flowOf({ sport }))).toBeGreaterThanOrEqual(0);
    }
  }
});

it('a full window does not wait', async () => {
  const cluster = await activeCluster();
  const { kernel, counters } = cluster.node('fw1');
  await cluster.clock.advance(1_000);
  const before = counters.batchesProposed;
  kernel.born(flowOf({ sport: 1 }));
  await cluster.clock.advance(0);
  for (let i = 0; i < captureDefaults.windowOperationsMax; i += 1) {
    kernel.born(flowOf({ sport: 2 + i }));
  }
  await cluster.clock.advance(0);
  expect(counters.batchesProposed).toBe(before + 2);
});

it('batches of events that come in one turn make one round of the log', async () => {
  const cluster = await activeCluster();
  const { kernel, counters } = cluster.node('fw1');
  await cluster.clock.advance(1_000);
  const before = counters.batchesProposed;
  for (const sport of [1, 2, 3]) kernel.born(flowOf({ sport }));
  await cluster.clock.advance(2 * windowMsMin);
  expect(counters.batchesProposed).toBe(before + 1);
  expect(cluster.node('fw2').table.size).toBe(3);
});
