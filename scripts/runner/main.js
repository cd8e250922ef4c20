// `npm test` and `npm run test:long`. This is JavaScript, because it runs before a fresh clone is built.
/** @import { Parts } from './parts.js' */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { planJobs } from './jobs.js';
import { gateParts, longParts, suitesNamed } from './parts.js';
import { unchangedPlatformParts } from './platform-parts.js';
import { Results } from './results.js';
import { revisionOf } from './revision.js';
import { runJobs } from './run.js';
import { tableOf, tally } from './table.js';

const root = join(import.meta.dirname, '../..');
const USAGE = `npm test [PART...]           ${Object.keys(gateParts).join(' ')}
npm run test:long [PART...]  ${Object.keys(longParts).join(' ')}

Options, after "--":
  --list     Print the suites of each part. A suite's name also works as PART.
  --fresh    Discard the recorded results. Without it, the long tests resume their run.
  --release  Run all long parts. Without it, a platform part runs by its name, or if its inputs have changed.
  --nightly  As --release, with all repetitions and new seeds.`;

/** @throws {Error} For an unknown option or part. */
function readArguments() {
  const flag = /** @type {const} */ ({ type: 'boolean', default: false });
  const afterDashes = { list: flag, fresh: flag, release: flag, nightly: flag };
  // npm turns an option before "--" into a variable. Ignoring it could start a run of hours.
  const takenByNpm = Object.keys(afterDashes).find((it) => process.env[`npm_config_${it}`]);
  if (takenByNpm) throw new Error(`npm did not pass --${takenByNpm} on. Write it after "--".`);

  const { values, positionals } = parseArgs({
    options: { ...afterDashes, long: flag, help: { ...flag, short: 'h' } },
    allowPositionals: true,
  });
  const long = values.long || values.release || values.nightly;
  const offered = long ? longParts : gateParts;
  const wantsAll = values.release || values.nightly || values.list;
  const leftOut = long && positionals.length === 0 && !wantsAll ? unchangedPlatformParts(root) : [];
  const usual = Object.keys(offered).filter((name) => !leftOut.includes(name));
  /** @type {Parts} */
  const parts = {};
  for (const name of positionals.length > 0 ? positionals : usual) {
    parts[name] = suitesNamed(name, offered);
    if (parts[name].length === 0) throw new Error(`There is no part "${name}" here.`);
  }
  return { ...values, long, parts, leftOut };
}

/** @param {Parts} parts */
function setUp(parts) {
  execFileSync('bash', ['scripts/setup.sh'], { cwd: root, stdio: 'inherit' });
  const suites = Object.values(parts).flat();
  for (const tool of new Set(suites.flatMap((suite) => suite.tools ?? [])))
    execFileSync(`scripts/platforms/${tool}.sh`, ['true'], { cwd: root, stdio: 'inherit' });
}

/**
 * @param {ReturnType<typeof readArguments>} options
 * @returns {Promise<boolean>} Whether every file has run and passed.
 */
async function test({ parts, long, nightly, fresh, leftOut }) {
  setUp(parts);
  const isGate = !long && Object.keys(parts).every((name) => name in gateParts);
  const environment = {
    ...process.env,
    RAFTWALL_TEST_LONG: long ? '1' : undefined,
    RAFTWALL_TEST_NIGHTLY: nightly ? '1' : undefined,
    // The gate downloads nothing, and to parse these certificates triples the startup time of Node.js.
    ...(isGate && { NODE_EXTRA_CA_CERTS: undefined }),
  };
  const revision = revisionOf(root, environment);
  const directory = join(root, 'test-reports', revision.id);
  if (fresh || !long) rmSync(directory, { recursive: true, force: true });
  const results = new Results(directory);
  const jobs = await planJobs(parts, root);
  const { files, notRun } = tally(jobs, results);
  if (notRun < files)
    console.log(
      `Resuming: ${files - notRun} of ${files} files have a result. --fresh discards it.`,
    );

  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());
  await runJobs(jobs, {
    root,
    environment,
    results,
    stopsAtFailure: !long,
    interruption: stop.signal,
    print: console.log,
  });

  if (stop.signal.aborted) console.log('\nThe run was interrupted.');
  const machine = `${availableParallelism()} cores of ${cpus()[0]?.model}`;
  console.log(`\n${revision.title}: ${Math.round(results.seconds)} s after setup, on ${machine}`);
  console.log(`Results and logs: ${relative(root, directory)}`);
  if (leftOut.length > 0)
    console.log(`Not run, because their inputs have not changed: ${leftOut.join(', ')}.`);
  console.log(tableOf(jobs, results).join('\n'));
  const total = tally(jobs, results);
  return total.passed > 0 && total.failures.length === 0 && total.notRun === 0;
}

/** @type {(error: unknown) => string} */
const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** @returns {Promise<number>} The exit code. */
async function main() {
  let options;
  try {
    options = readArguments();
  } catch (error) {
    console.error(`${messageOf(error)}\n${USAGE}`);
    return 2;
  }
  if (options.help) {
    console.log(USAGE);
    return 0;
  }
  if (options.list) {
    for (const [part, suites] of Object.entries(options.parts))
      console.log(`${part.padEnd(11)} ${suites.map((suite) => suite.name).join(' ')}`);
    return 0;
  }
  try {
    return (await test(options)) ? 0 : 1;
  } catch (error) {
    console.error(messageOf(error));
    console.log('0 passed, 1 failed, 0 skipped');
    return 1;
  }
}

process.exitCode = await main();
