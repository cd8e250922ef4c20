import { availableParallelism } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import type { Worker } from 'node:worker_threads';
import { Swarm, type SwarmTally } from 'raft-ts/testing';
import { afterAll } from 'vitest';
import { testSize } from '../../../raft-ts/test/size.ts';

// A run makes much short-lived garbage.
setFlagsFromString('--max-semi-space-size=64');
// In a short search, the compiler would take as long as the runs.
if (testSize === 'gate') setFlagsFromString('--no-turbo-inlining');

const worker = new URL('../../sim/dist/sim/sim-worker.js', import.meta.url);
const idle: Worker[] = [];
afterAll(() => Promise.all(idle.map((it) => it.terminate())));

/** Runs all the seeds, also after a failure. */
export function search(site: string, firstSeed: number, seeds: number): Promise<SwarmTally> {
  const workers = availableParallelism();
  const options = { scenario: site, firstSeed, seeds, failuresMax: seeds, minutes: null, workers };
  return new Swarm(options, { worker, idle }).run();
}
