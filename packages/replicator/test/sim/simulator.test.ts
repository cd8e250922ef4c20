import { expect, it } from 'vitest';
import { matrixFaults, otherFaults } from '../../sim/faults.ts';
import { operations } from '../../sim/operations.ts';
import { rankFaults } from '../../sim/rank-faults.ts';
import { Simulation } from '../../sim/simulation.ts';
import { firstSyncSeed, lastTenth } from '../../sim/site-plan.ts';
import { grownExemptions } from './exemption-shares.ts';
import { search, seeds } from './search.ts';

/** The number of seeds, and in how many of them each fault must occur. */
const [asyncSeeds, occurrencesMin] = process.env['RAFTWALL_TEST_LONG'] ? [seeds, 20] : [400, 4];

it(`no invariant breaks in ${asyncSeeds} seeds, which cover every fault`, {
  timeout: 1_500_000,
}, async () => {
  const tally = await search(1, asyncSeeds);
  const wanted = [
    ...Object.keys({ ...matrixFaults, ...otherFaults, ...rankFaults, ...operations }),
    ...['mode follow', 'mode lead', 'mode strict', 'two groups', 'witness'],
    ...['overlapping faults', 'snapshot installed', 'preemption', 'returned: missed close'],
  ];
  expect(wanted.filter((name) => (tally.seedsWith[name] ?? 0) < occurrencesMin)).toEqual([]);
});

it(`with sync, no committed connection is lost in ${seeds / 10} seeds`, async () => {
  const tally = await search(firstSyncSeed, seeds / 10);
  const wanted = [
    ...['reply held for the kernels', 'reply held until the commit', 'reply released unprotected'],
    'established connection is half open',
  ];
  // The last one occurs in about one seed of a hundred.
  expect(wanted.filter((name) => (tally.seedsWith[name] ?? 0) < tally.seeds / 200)).toEqual([]);
});

it(`no invariant breaks with pairs, spare links and fast adverts in ${seeds / 20} seeds`, async () => {
  const { seedsWith } = await search(lastTenth + 1, seeds / 20);
  const wanted = ['pair', 'declared gone', 'changed link', 'fast adverts', 'overlapping faults'];
  expect(wanted.filter((name) => !seedsWith[name])).toEqual([]);
});

it('no invariant breaks when the clients of VIPs reuse most tuples', async () => {
  const { seedsWith } = await search(936_850_001, Math.floor(seeds / 60));
  expect(seedsWith['reused tuples']).toBe(Math.floor(seeds / 60));
});

it.each([
  [964_750_011, ['reused UDP tuples', 'lossy modes', 'stray entry']],
  [964_600_001, ['long faults']],
])('no invariant breaks from seed %i on, with %j', async (first, wanted) => {
  const { seedsWith } = await search(first, Math.floor(seeds / 60));
  expect(wanted.filter((name) => !seedsWith[name])).toEqual([]);
});

it('connections survive a power loss of all machines, and nothing stale returns', async () => {
  const { seedsWith } = await search(500_001, seeds / 20);
  const sizes = ['1 members', '2 members', '3 members'];
  const wanted = [
    ...sizes,
    'open and ended connections',
    'stale disk',
    'clock behind',
    'long outage',
  ];
  expect(wanted.filter((name) => !seedsWith[name])).toEqual([]);
  const routed = await search(2_500_001, seeds / 100);
  expect(routed.seedsWith['blackout']).toBe(routed.seeds);
});

it('an exemption whose share has grown is named', () => {
  const seedsWith = { 'returned: missed close': 110, 'moved: two faults': 20 };
  expect(grownExemptions(1, { seeds: 2_000, seedsWith })).toEqual([
    'moved: two faults: 20 seeds, at most 8',
  ]);
});

it('a seed replays with the same trace', async () => {
  const traceOf = async (seed: number): Promise<string[]> => {
    const lines: string[] = [];
    await new Simulation(seed, (...line) => lines.push(line.join(' '))).run();
    return lines;
  };
  for (let seed = 1; seed <= 10; seed += 1) {
    const trace = await traceOf(seed);
    expect(trace.join('\n')).toMatch(/FAULT .* is over[\s\S]*has recovered/);
    expect(await traceOf(seed)).toEqual(trace);
  }
});
