import { Simulator } from './simulator.ts';
import { addRun } from './swarm-tally.ts';
import { serveSwarm } from './swarm-worker.ts';

serveSwarm(async ({ seed, choice, onTrace }, tally) => {
  addRun(tally, await new Simulator({ seed, ...choice, onTrace }).run());
});
