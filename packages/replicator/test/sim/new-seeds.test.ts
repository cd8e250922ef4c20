import { expect, it } from 'vitest';
import { drawSeed } from '../../src/testing/seeds.ts';
import { siteKindOf } from '../../src/testing/site-plan.ts';
import { search } from './search.ts';

const isLong = Boolean(process.env['RAFTWALL_TEST_LONG']);

it.each([
  ['async', 4_000_001, 4_000],
  ['sync', 5_000_001, 4_000],
  ['routed', 6_000_001, 2_000],
  ['hasty', 7_000_001, 2_000],
])(
  'no invariant breaks in harsh %s sites',
  async (kind, fixedSeed, longCount) => {
    const [first, count] = isLong ? [drawSeed(kind, longCount), longCount] : [fixedSeed, 20];
    console.log(`${kind}: --seed ${first} --seeds ${count}`);
    expect([first, first + count - 1].map(siteKindOf)).toEqual([kind, kind]);
    const { seedsWith } = await search(first, count);
    expect(seedsWith['overlapping faults']).toBeGreaterThan(0);
  },
  1_500_000,
);
