import { availableParallelism } from 'node:os';
import { Swarm } from 'raft-ts/testing';
import { expect, it } from 'vitest';
import { matrixFaults, otherFaults } from '../../src/testing/faults.ts';
import { operations } from '../../src/testing/operations.ts';
import { Simulation } from '../../src/testing/simulation.ts';

const seeds = process.env['RAFTWALL_TEST_LONG'] ? 30_000 : 2_000;

it(`no invariant breaks in ${seeds} seeds, which cover every fault`, {
  timeout: 1_500_000,
}, async () => {
  const worker = new URL('../../dist/testing/sim-worker.js', import.meta.url);
  const options = { firstSeed: 1, seeds, minutes: null, workers: availableParallelism() };
  const tally = await new Swarm(options, { worker }).run();
  expect(tally.failures, 'npm run simulate:cluster -- --seed N replays a seed').toEqual([]);
  expect(tally.seeds).toBe(seeds);
  const wanted = [
    ...Object.keys({ ...matrixFaults, ...otherFaults, ...operations }),
    ...['mode follow', 'mode lead', 'mode strict', '2 group(s)', 'witness'],
    ...['overlapping faults', 'snapshot installed'],
  ];
  expect(wanted.filter((name) => (tally.seedsWith[name] ?? 0) < 20)).toEqual([]);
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
