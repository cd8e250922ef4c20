import { expect, it } from 'vitest';
import { resyncDefaults } from '../../src/base/options.ts';
import { site } from '../support/copying-site.ts';
import { flowOf } from '../support/flows.ts';

/** The active node's periodic resync has just begun. Each of the table's six pages uses up a slice. */
async function resyncing() {
  const { clock, fw1, fw2 } = await site({ resync: { ...resyncDefaults, sliceMs: 0 } });
  for (let sport = 2; sport <= 1_500; sport += 1) fw1.kernel.born(flowOf({ sport }));
  await clock.advance(2_000);
  const { resync } = fw1.replicator.first.parts;
  for (let waitedMs = 0; resync.progress === null && waitedMs < 40_000; waitedMs += 10)
    await clock.advance(10);
  expect(resync.progress).toMatchObject({ reason: 'background' });
  return { clock, fw1, fw2, resync };
}

it('a periodic resync rests between its slices, and does not count that as its duration', async () => {
  const { clock, fw1, fw2, resync } = await resyncing();
  await clock.advance(50);
  expect(resync.progress).not.toBeNull();
  fw1.kernel.born(flowOf({ sport: 2_000 }));
  await clock.advance(300);
  expect(resync.progress).toBeNull();
  expect(resync.last).toMatchObject({ reason: 'background', created: 0, deleted: 0 });
  expect(resync.last.durationMs).toBeLessThan(20);
  expect(fw2.kernel.has(flowOf({ sport: 2_000 }))).toBe(true);
});

it('a resync that somebody waits for ends the rests, and takes none itself', async () => {
  const { clock, resync } = await resyncing();
  void resync.run('test', 'repair');
  await clock.advance(30);
  expect(resync.last).toMatchObject({ reason: 'test' });
});
