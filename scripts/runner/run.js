/** @import { Job } from './jobs.js' */
/** @import { Results } from './results.js' */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { projectsOf } from './jobs.js';
import { RESULT_MARK } from './reporter.js';

/**
 * @typedef {object} Run
 * @property {string} root
 * @property {NodeJS.ProcessEnv} environment
 * @property {Results} results
 * @property {boolean} stopsAtFailure
 * @property {AbortSignal} interruption
 * @property {(line: string) => void} print
 */

const VITEST = join(import.meta.dirname, '../../node_modules/vitest/vitest.mjs');
const REPORTER = join(import.meta.dirname, 'reporter.js');
const ON_IDLE_CORES = join(import.meta.dirname, 'idle-cores.sh');
/** A lab mostly waits for timers, so three fit on two cores. */
const LANES = 3;

/**
 * Runs the files that have no result yet. A failed file has one, so it never runs twice.
 * @param {Job[]} jobs
 * @param {Run} run
 */
export async function runJobs(jobs, run) {
  let hasFailed = false;
  /** @param {Job[]} queue */
  const runLane = async (queue) => {
    for (let job = queue.shift(); job !== undefined; job = queue.shift()) {
      if (run.interruption.aborted || (hasFailed && run.stopsAtFailure)) return;
      const { suite } = job;
      const files = job.files.filter((file) => !run.results.find(suite.name, file));
      if (files.length === 0) continue;
      const hasPassed = await runJob({ ...job, files }, run);
      hasFailed ||= !hasPassed;
    }
  };
  /** @param {Job[]} labs */
  const runLabs = async (labs) => {
    for (const hasPriority of [undefined, true]) {
      const queue = labs.filter((job) => job.suite.hasPriority === hasPriority);
      await Promise.all(Array.from({ length: LANES }, () => runLane(queue)));
    }
  };
  await runLane(jobs.filter((job) => job.isAlone));
  const shared = jobs.filter((job) => !job.isAlone);
  await Promise.all([
    runLabs(shared.filter((job) => !job.suite.hasOwnClock)),
    runLane(shared.filter((job) => job.suite.hasOwnClock)),
  ]);
}

/**
 * @param {Job} job
 * @param {Run} run
 * @returns {Promise<boolean>} Whether all its files have passed.
 */
async function runJob(job, run) {
  const { results, interruption } = run;
  const { name } = job.suite;
  const status = await runVitest(job, run, (line) => {
    // The interruption itself makes tests fail.
    if (interruption.aborted) return;
    const [text, result] = line.split(RESULT_MARK);
    if (result !== undefined) return results.record(name, JSON.parse(result));
    appendFileSync(join(results.directory, `${name}.log`), `${text}\n`);
    run.print(`[${name}] ${text}`);
  });
  if (interruption.aborted) return false;

  for (const file of job.files.filter((it) => !results.find(name, it)))
    results.recordFailure(name, file, `It has no result. The suite exited with ${status}.`);
  if (job.files.some((file) => results.find(name, file)?.failures.length)) return false;
  if (status === 0) return true;
  // An unhandled error or a missed coverage goal belongs to no file.
  results.recordFailure(name, job.files[0], `Its suite failed outside a test. See ${name}.log.`);
  return false;
}

/**
 * @param {Job} job
 * @param {Run} run
 * @param {(line: string) => void} onLine
 * @returns {Promise<number | string>} The exit code, or the signal.
 */
async function runVitest({ suite, files }, { root, environment, interruption }, onLine) {
  const [program, ...args] = [
    ...(suite.hasOwnClock ? [ON_IDLE_CORES] : []),
    ...(suite.platform ?? []),
    ...['node', VITEST, 'run', ...files],
    ...projectsOf(suite).map((project) => `--project=${project}`),
    ...['--reporter=default', `--reporter=${REPORTER}`],
    ...(suite.flags ?? []),
  ];
  // In a session of its own, it gets Ctrl-C only after the runner has stopped recording.
  const child = spawn(program, args, {
    cwd: root,
    env: environment,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', onLine);
  const stop = () => process.kill(-Number(child.pid), 'SIGTERM');
  interruption.addEventListener('abort', stop);
  child.once('exit', () => interruption.removeEventListener('abort', stop));
  const [code, signal] = await once(child, 'close');
  return code ?? signal;
}
