import { expect, it } from 'vitest';
import { reconcilerDefaults } from '../../src/base/options.ts';
import { site } from '../support/copying-site.ts';
import { flowOf } from '../support/flows.ts';

/** The active node's periodic resync has just begun. Each of the table's six pages uses up a slice. */
async function resyncing() {
  const { clock, fw1, fw2 } = await site({ reconciler: { ...reconcilerDefaults, sliceMs: 0 } });
  for (let sport = 2; sport <= 1_500; sport += 1) fw1.kernel.born(flowOf({ sport }));
  await clock.advance(2_000);
  const { reconciler } = fw1.replicator.first.parts;
  for (let waitedMs = 0; reconciler.progress === null && waitedMs < 40_000; waitedMs += 10)
    await clock.advance(10);
  expect(reconciler.progress).toMatchObject({ reason: 'background' });
  return { clock, fw1, fw2, reconciler };
}

it('a periodic resync rests between its slices, and does not count that as its duration', async () => {
  const { clock, fw1, fw2, reconciler } = await resyncing();
  await clock.advance(50);
  expect(reconciler.progress).not.toBeNull();
  fw1.kernel.born(flowOf({ sport: 2_000 }));
  await clock.advance(300);
  expect(reconciler.progress).toBeNull();
  expect(reconciler.last).toMatchObject({ reason: 'background', created: 0, deleted: 0 });
  expect(reconciler.last.durationMs).toBeLessThan(20);
  expect(fw2.kernel.has(flowOf({ sport: 2_000 }))).toBe(true);
});

it('a resync that somebody waits for ends the rests, and takes none itself', async () => {
  const { clock, reconciler } = await resyncing();
  void reconciler.run('test', 'repair');
  await clock.advance(30);
  expect(reconciler.last).toMatchObject({ reason: 'test' });
});
