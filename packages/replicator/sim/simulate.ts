import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { saveTraces } from 'raft-ts/internal';
import { describeCoverage, Swarm } from 'raft-ts/testing';
import { runSeed } from './seeds.ts';
import { siteKinds } from './site-kinds.ts';

const usage = `usage: simulate.js [--site NAME] [--seed N] [--seeds N] [--workers N]
  --site     the kind of site; async. One of: ${Object.keys(siteKinds).join(', ')}
  --seed     the first seed; 1
  --seeds    how many; without it the one seed is replayed with a trace
  --workers  threads; one a core`;

async function replay(site: string, seed: number): Promise<void> {
  // The reader may be `head`.
  process.stdout.on('error', () => process.exit());
  await runSeed(site, seed, console.log).then(
    () => console.log(`seed ${seed} is clean`),
    (error) => {
      console.log(
        `seed ${seed} fails: ${error.name === 'Violation' ? error.message : error.stack}`,
      );
      process.exitCode = 1;
    },
  );
}

async function search(
  site: string,
  firstSeed: number,
  seeds: number,
  workers: number,
): Promise<void> {
  const report = (tally: { readonly seeds: number }, elapsedMs: number): void =>
    console.log(`${tally.seeds} seeds are clean after ${Math.round(elapsedMs / 1000)} s`);
  // A run makes much short-lived garbage.
  setFlagsFromString('--max-semi-space-size=64');
  const worker = new URL('./sim-worker.js', import.meta.url);
  const options = { firstSeed, seeds, minutes: null, workers, scenario: site, failuresMax: seeds };
  const swarm = new Swarm(options, { worker, onProgress: report });
  const tally = await swarm.run();
  report(tally, swarm.elapsedMs);
  console.log(`longest recovery: ${Math.round(tally.healedAfterMsMax)} ms`);
  console.log(`seeds with: ${describeCoverage(tally)}`);
  for (const line of saveTraces(site, tally.failures)) {
    console.error(line);
    process.exitCode = 1;
  }
}

const { values, positionals } = parseArgs({
  strict: false,
  options: {
    site: { type: 'string', default: 'async' },
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    workers: { type: 'string', default: String(availableParallelism()) },
  },
});
const { site: siteName, ...numbers } = values;
const site = String(siteName);
const isValid = ([name, value]: [string, unknown]): boolean =>
  ['seed', 'seeds', 'workers'].includes(name) && /^[1-9]\d{0,8}$/.test(String(value));
if (
  positionals.length > 0 ||
  !Object.hasOwn(siteKinds, site) ||
  !Object.entries(numbers).every(isValid)
) {
  console.error(usage);
  process.exitCode = 2;
} else if (values.seeds === undefined) await replay(site, Number(values.seed));
else await search(site, Number(values.seed), Number(values.seeds), Number(values.workers));
