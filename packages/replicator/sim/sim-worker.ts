import { serveSwarm } from 'raft-ts/internal';
import { runSeed } from './seeds.ts';

// Rejected proposals are many, and a replay shows the stack of a failure.
Error.stackTraceLimit = 0;

serveSwarm(async ({ scenario = 'async', seed, onTrace }, tally) => {
  const { coverage, recoveryMsMax } = await runSeed(scenario, seed, onTrace);
  tally.seeds += 1;
  tally.healedAfterMsMax = Math.max(tally.healedAfterMsMax, recoveryMsMax);
  for (const name of coverage) tally.seedsWith[name] = (tally.seedsWith[name] ?? 0) + 1;
});
