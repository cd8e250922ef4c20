import { availableParallelism } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import type { Worker } from 'node:worker_threads';
import { Swarm } from 'raft-ts/testing';
import { afterAll, expect } from 'vitest';
import { grownExemptions } from './exemption-shares.ts';

export const seeds = process.env['RAFTWALL_TEST_LONG'] ? 30_000 : 800;

// A run makes much short-lived garbage.
setFlagsFromString('--max-semi-space-size=64');
const idle: Worker[] = [];
afterAll(() => Promise.all(idle.map((it) => it.terminate())));

export async function search(firstSeed: number, count: number) {
  const worker = new URL('../../sim/dist/sim/sim-worker.js', import.meta.url);
  const options = { firstSeed, seeds: count, minutes: null, workers: availableParallelism() };
  const tally = await new Swarm(options, { worker, idle }).run();
  expect(tally.failures, 'npm run simulate:cluster -- --seed N replays a seed').toEqual([]);
  expect(tally.seeds).toBe(count);
  expect(grownExemptions(firstSeed, tally)).toEqual([]);
  return tally;
}
