import { expect, it } from 'vitest';
import { drawSeed } from '../../sim/seeds.ts';
import { siteKindOf, siteKinds } from '../../sim/site-plan.ts';
import { search } from './search.ts';

const seeds = Number(process.env['RAFTWALL_NEW_SEEDS'] ?? 12_000) / siteKinds.length;

it.each(siteKinds)(
  'no invariant breaks in new seeds of %s sites',
  { timeout: 600 * seeds },
  async (kind) => {
    const first = drawSeed(kind, seeds);
    expect([first, first + seeds - 1].map(siteKindOf)).toEqual([kind, kind]);
    console.log(`${kind}: --seed ${first} --seeds ${seeds}`);
    const { seedsWith } = await search(first, seeds);
    expect(seedsWith['overlapping faults']).toBeGreaterThan(0);
  },
);
