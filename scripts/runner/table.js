/** @import { Job } from './jobs.js' */
/** @import { Results } from './results.js' */

const COLUMNS = ['files', 'not run', 'passed', 'failed', 'skipped', 'minutes'];

/**
 * @param {Job[]} jobs
 * @param {Results} results
 */
export function tally(jobs, results) {
  const sum = { files: 0, notRun: 0, passed: 0, skipped: 0, seconds: 0 };
  /** @type {string[]} */
  const failures = [];
  for (const { suite, files } of jobs) {
    for (const file of files) {
      sum.files += 1;
      const result = results.find(suite.name, file);
      if (result === undefined) {
        sum.notRun += 1;
        continue;
      }
      sum.passed += result.passed;
      sum.skipped += result.skipped;
      sum.seconds += result.seconds;
      failures.push(...result.failures.map((test) => `FAIL [${suite.name}] ${file}: ${test}`));
    }
  }
  return { ...sum, failures };
}

/**
 * A row for each part, the failures, and "N passed, N failed, N skipped".
 * @param {Job[]} jobs
 * @param {Results} results
 * @returns {string[]}
 */
export function tableOf(jobs, results) {
  const parts = [...new Set(jobs.map((job) => job.part))];
  const rows = parts.map((part) => {
    const own = jobs.filter((job) => job.part === part);
    const { files, notRun, passed, failures, skipped, seconds } = tally(own, results);
    return row(part, [files, notRun, passed, failures.length, skipped, (seconds / 60).toFixed(1)]);
  });
  const { passed, failures, skipped } = tally(jobs, results);
  const total = `${passed} passed, ${failures.length} failed, ${skipped} skipped`;
  return [row('part', COLUMNS), ...rows, ...failures, total];
}

/** @type {(name: string, cells: (string | number)[]) => string} */
const row = (name, cells) => name.padEnd(14) + cells.map((it) => `${it}`.padStart(9)).join('');
