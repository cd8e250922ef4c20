import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { describeCoverage, Swarm } from 'raft-ts/testing';
import { simulationOf } from './seeds.ts';

const usage = `usage: simulate.js [--seed N] [--seeds N] [--workers N]
  --seed     the first seed; 1. Its millions select the kind of site: see the package's README
  --seeds    how many; without it the one seed is replayed with a trace
  --workers  threads; one a core`;

async function replay(seed: number): Promise<void> {
  // The reader may be `head`.
  process.stdout.on('error', () => process.exit());
  const simulation = simulationOf(seed, (atMs, source, text) => {
    console.log(`${(atMs / 1000).toFixed(3).padStart(8)} ${source.padEnd(9)} ${text}`);
  });
  await simulation.run().then(
    () => console.log(`seed ${seed} is clean`),
    (error) => {
      console.log(
        `seed ${seed} fails: ${error.name === 'Violation' ? error.message : error.stack}`,
      );
      process.exitCode = 1;
    },
  );
}

async function search(firstSeed: number, seeds: number, workers: number): Promise<void> {
  const report = (tally: { readonly seeds: number }, elapsedMs: number): void =>
    console.log(`${tally.seeds} seeds are clean after ${Math.round(elapsedMs / 1000)} s`);
  // A run makes much short-lived garbage.
  setFlagsFromString('--max-semi-space-size=64');
  const worker = new URL('./sim-worker.js', import.meta.url);
  const options = { firstSeed, seeds, minutes: null, workers };
  const swarm = new Swarm(options, { worker, onProgress: report });
  const tally = await swarm.run();
  report(tally, swarm.elapsedMs);
  console.log(`longest recovery: ${Math.round(tally.healedAfterMsMax)} ms`);
  console.log(`seeds with: ${describeCoverage(tally)}`);
  for (const { seed, message } of tally.failures) {
    console.error(`seed ${seed} fails (--seed ${seed} replays it): ${message}`);
    process.exitCode = 1;
  }
}

const { values, positionals } = parseArgs({
  strict: false,
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    workers: { type: 'string', default: String(availableParallelism()) },
  },
});
const isValid = ([name, value]: [string, unknown]): boolean =>
  ['seed', 'seeds', 'workers'].includes(name) && /^[1-9]\d{0,8}$/.test(String(value));
if (positionals.length > 0 || !Object.entries(values).every(isValid)) {
  console.error(usage);
  process.exitCode = 2;
} else if (values.seeds === undefined) await replay(Number(values.seed));
else await search(Number(values.seed), Number(values.seeds), Number(values.workers));
