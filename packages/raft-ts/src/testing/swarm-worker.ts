import { parentPort } from 'node:worker_threads';
import type { SwarmChunk } from './swarm.ts';
import { emptyTally, type SwarmTally } from './swarm-tally.ts';

/** One seed of a chunk. */
interface SwarmRun extends Pick<SwarmChunk, 'choice' | 'scenario'> {
  readonly seed: number;
  readonly onTrace: (line: string) => void;
}

/** Adds a clean run to the tally, or throws. */
type Simulate = (run: SwarmRun, tally: SwarmTally) => Promise<void>;

async function runChunk(chunk: SwarmChunk, simulate: Simulate): Promise<SwarmTally> {
  const tally = emptyTally();
  for (let seed = chunk.firstSeed; seed < chunk.firstSeed + chunk.seeds; seed++) {
    // Every run is traced, because a failure that does not replay needs its trace most.
    const trace: string[] = [];
    try {
      await simulate({ ...chunk, seed, onTrace: (line) => trace.push(line) }, tally);
    } catch (error) {
      tally.failures.push({ seed, message: String(error), trace });
    }
  }
  return tally;
}

/** Makes this thread a worker of a swarm. */
export function serveSwarm(simulate: Simulate): void {
  parentPort?.on('message', (chunk: SwarmChunk) => {
    void runChunk(chunk, simulate).then((tally) => parentPort?.postMessage(tally));
  });
}
