import { parentPort } from 'node:worker_threads';
import { emptyTally, type SwarmChunk, type SwarmTally } from 'raft-ts/testing';
import { simulationOf } from './seeds.ts';

/** Runs the seeds of one chunk, and stops at the first that fails. */
async function runChunk({ firstSeed, seeds }: SwarmChunk): Promise<SwarmTally> {
  const tally = emptyTally();
  for (let seed = firstSeed; seed < firstSeed + seeds && tally.failures.length === 0; seed += 1) {
    try {
      const { coverage, recoveryMsMax } = await simulationOf(seed).run();
      tally.seeds += 1;
      tally.healedAfterMsMax = Math.max(tally.healedAfterMsMax, recoveryMsMax);
      for (const name of coverage) tally.seedsWith[name] = (tally.seedsWith[name] ?? 0) + 1;
    } catch (error) {
      tally.failures.push({ seed, message: String(error) });
    }
  }
  return tally;
}

// Rejected proposals are many, and a replay shows the stack of a failure.
Error.stackTraceLimit = 0;

parentPort?.on('message', (chunk: SwarmChunk) => {
  void runChunk(chunk).then((tally) => parentPort?.postMessage(tally));
});
