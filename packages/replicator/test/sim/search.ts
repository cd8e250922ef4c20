import { availableParallelism } from 'node:os';
import { Swarm } from 'raft-ts/testing';
import { expect } from 'vitest';
import { grownExemptions } from './exemption-shares.ts';

export const seeds = process.env['RAFTWALL_TEST_LONG'] ? 30_000 : 2_000;

export async function search(firstSeed: number, count: number) {
  const worker = new URL('../../dist/testing/sim-worker.js', import.meta.url);
  const options = { firstSeed, seeds: count, minutes: null, workers: availableParallelism() };
  const tally = await new Swarm(options, { worker }).run();
  expect(tally.failures, 'npm run simulate:cluster -- --seed N replays a seed').toEqual([]);
  expect(tally.seeds).toBe(count);
  expect(grownExemptions(firstSeed, tally)).toEqual([]);
  return tally;
}
