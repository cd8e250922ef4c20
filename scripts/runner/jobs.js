/** @import { Suite } from './parts.js' */
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { gateParts } from './parts.js';

/**
 * @typedef {object} Job The files of a suite that run alone, or its other files.
 * @property {string} part
 * @property {Suite} suite
 * @property {string[]} files
 * @property {boolean} isAlone
 */

/** @type {(suite: Suite) => string[]} */
export const projectsOf = (suite) => suite.projects ?? [suite.name];

/** @type {(file: string, words: string[]) => boolean} */
const containsAny = (file, words) => words.some((word) => file.includes(word));

/**
 * @param {Record<string, Suite[]>} parts A suite that is in two of them runs in the first.
 * @param {string} root The directory with vitest's configuration.
 * @returns {Promise<Job[]>}
 */
export async function planJobs(parts, root) {
  const testFiles = await findTestFiles(root);
  /** @type {(file: string) => boolean} */
  const isWholeInGate = (file) => gateFiles.has(file) && !hasLongTests(join(root, file));
  const gateFiles = new Set(
    Object.values(gateParts).flatMap((suites) => suites.flatMap((it) => filesOf(it, testFiles))),
  );
  /** @type {Job[]} */
  const jobs = [];
  for (const [part, suites] of Object.entries(parts)) {
    for (const suite of suites) {
      if (jobs.some((job) => job.suite === suite)) continue;
      const { alone = [], beyondGate = false } = suite;
      const all = filesOf(suite, testFiles).filter((file) => !(beyondGate && isWholeInGate(file)));
      for (const isAlone of [true, false]) {
        const files = all.filter((it) => isAlone === (alone === true || containsAny(it, alone)));
        if (files.length > 0) jobs.push({ part, suite, files, isAlone });
      }
    }
  }
  return jobs;
}

/**
 * Whether a test file has tests with the tag `long`, or sizes that depend on the kind of run.
 * @param {string} path
 */
export function hasLongTests(path) {
  return /tags: \['long'\]|\/size\.ts'/.test(readFileSync(path, 'utf8'));
}

/**
 * @param {Suite} suite
 * @param {{ project: string, file: string }[]} testFiles
 * @returns {string[]}
 */
function filesOf(suite, testFiles) {
  const { only, except = [] } = suite;
  const found = testFiles
    .filter(({ project }) => projectsOf(suite).includes(project))
    .map(({ file }) => file)
    .filter((file) => only === undefined || containsAny(file, only));
  assertNoUnusedWord(suite, found);
  return found.filter((file) => !containsAny(file, except));
}

/**
 * A file that is renamed must not leave its suite unnoticed.
 * @param {Suite} suite
 * @param {string[]} files
 */
function assertNoUnusedWord({ name, only = [], except = [], alone = [] }, files) {
  const words = [...only, ...except, ...(alone === true ? [] : alone)];
  const unused = words.find((word) => !files.some((file) => file.includes(word)));
  if (unused !== undefined) throw new Error(`No file of the suite ${name} matches "${unused}".`);
  if (files.length === 0) throw new Error(`The suite ${name} has no test file.`);
}

/**
 * @param {string} root
 * @returns {Promise<{ project: string, file: string }[]>}
 */
async function findTestFiles(root) {
  // A fresh clone has vitest only after the setup.
  const { createVitest } = await import('vitest/node');
  const vitest = await createVitest('test', { root, watch: false });
  const found = await vitest.globTestSpecifications();
  await vitest.close();
  return found.map((it) => ({ project: it.project.name, file: relative(root, it.moduleId) }));
}
