import { addTally, saveTraces } from 'raft-ts/internal';
import { describeCoverage, emptyTally, type SwarmTally } from 'raft-ts/testing';
import { expect, it } from 'vitest';
import { firstSeedOf, testSize } from '../../../raft-ts/test/size.ts';
import { exemptions } from '../../sim/exemptions.ts';
import { siteKinds } from '../../sim/site-kinds.ts';
import { grownExemptions } from './exemption-budgets.ts';
import { missingScenarios, verdictChecks } from './scenarios.ts';
import { search } from './search.ts';
import { moveSeeds, pathSeeds, seedCounts, verdictSeeds } from './seed-counts.ts';

const totals = { gate: 100, long: 1_000, nightly: 55_000 };
/** The sum of `seedCounts`. */
const fullTotal = 5_000;
const newSeeds = process.env['RAFTWALL_NEW_SEEDS'];
const total = Number(newSeeds ?? totals[testSize]);
const firstSeed = firstSeedOf(
  'cluster simulator',
  testSize === 'nightly' || newSeeds !== undefined,
);
const allSites = emptyTally();

/** A short search goes on until every scenario has occurred, but not beyond `fullCount` seeds. */
async function searchScenarios(site: string, fullCount: number): Promise<SwarmTally> {
  const count = Math.ceil((fullCount * total) / fullTotal);
  const tally = await search(site, firstSeed, count);
  expect(tally.seeds + tally.failures.length).toBe(count);
  for (let done = count; done < fullCount && missingScenarios(site, tally).length > 0; done += 4)
    addTally(tally, await search(site, firstSeed + done, 4));
  return tally;
}

it.each(Object.entries(seedCounts))(
  'no invariant breaks, and every scenario occurs: %s',
  { timeout: 900_000 + 300 * total },
  async (site, fullCount) => {
    const tally = await searchScenarios(site, fullCount);
    addTally(allSites, tally);
    console.log(`${site}: ${tally.seeds} seeds are clean`);
    const hint = `npm run simulate:cluster -- --site ${site} --seed N replays a seed`;
    expect(saveTraces(site, tally.failures), hint).toEqual([]);
    expect(missingScenarios(site, tally)).toEqual([]);
  },
);

it('these seeds keep the budget of each exemption', () => {
  const used = Object.entries(allSites.seedsWith).filter(([name]) => name in exemptions);
  console.log(`exemptions in ${allSites.seeds} seeds:`, Object.fromEntries(used));
  expect(grownExemptions(allSites)).toEqual([]);
});

// It has no exemptions, so its seeds must not raise their budgets.
it('the verdict is true, and each of its checks applies', {
  timeout: 900_000 + 300 * total,
}, async () => {
  const tally = await searchScenarios('verdict', verdictSeeds);
  console.log(`verdict: ${tally.seeds} seeds are clean, with ${describeCoverage(tally)}`);
  expect(saveTraces('verdict', tally.failures)).toEqual([]);
  expect(missingScenarios('verdict', tally)).toEqual([]);
  if (testSize === 'gate') return;
  for (const check of verdictChecks)
    expect(tally.seedsWith[check], check).toBeGreaterThanOrEqual(tally.seeds / 3);
});

it.skipIf(testSize === 'gate')(
  'the traffic moves only for a fault of one firewall, and to one that works',
  {
    timeout: 900_000 + 300 * total,
  },
  async () => {
    const tally = await searchScenarios('paths', pathSeeds);
    console.log(`paths: ${tally.seeds} seeds are clean, with ${describeCoverage(tally)}`);
    expect(saveTraces('paths', tally.failures)).toEqual([]);
    expect(missingScenarios('paths', tally)).toEqual([]);
  },
);

it.skipIf(testSize === 'gate')(
  'a planned move stays if it works, and is undone in time if it fails',
  { timeout: 900_000 + 300 * total },
  async () => {
    const tally = await searchScenarios('moves', moveSeeds);
    console.log(`moves: ${tally.seeds} seeds are clean, with ${describeCoverage(tally)}`);
    expect(saveTraces('moves', tally.failures)).toEqual([]);
    expect(missingScenarios('moves', tally)).toEqual([]);
  },
);

it('the seeds are divided among all kinds of site', () => {
  expect([...Object.keys(seedCounts), 'verdict', 'paths', 'moves'].sort()).toEqual(
    Object.keys(siteKinds).sort(),
  );
  expect(Object.values(seedCounts).reduce((sum, count) => sum + count)).toBe(fullTotal);
});

it('an exemption whose share has grown is named', () => {
  const seedsWith = {
    'returned: missed close': 110,
    'lost: no event': 90,
    'moved: two faults': 20,
  };
  expect(grownExemptions({ seeds: 2_000, seedsWith })).toEqual([
    'moved: two faults: 20 seeds, at most 8',
  ]);
});
