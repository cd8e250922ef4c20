/** @import { RunnerTaskResultPack } from 'vitest' */
/** @import { TestCase, TestModule, Vitest } from 'vitest/node' */

/**
 * @typedef {object} FileResult
 * @property {string} file
 * @property {number} passed
 * @property {number} skipped
 * @property {string[]} failures The failed tests, each with the start of its error message.
 * @property {number} seconds
 */

/** Begins a line with a result. Standard output also reaches the runner from a qemu guest. */
export const RESULT_MARK = '##result ';
/** Such tests show the progress, because vitest prints nothing before their file ends. */
const SLOW_MS = 30_000;
const MESSAGE_LENGTH_MAX = 200;

/** A reporter for vitest, which passes each file's result to the runner. */
// biome-ignore lint/style/noDefaultExport: vitest loads the default export.
export default class ResultReporter {
  /** @type {Vitest | undefined} */
  #vitest;

  /** @param {Vitest} vitest */
  onInit(vitest) {
    this.#vitest = vitest;
  }

  /**
   * A failure is reported at once, so that it also counts in a file that is interrupted.
   * `onTestCaseResult` is too late for that: vitest often holds it back until the next test ends.
   * @param {RunnerTaskResultPack[]} updates
   */
  onTaskUpdate(updates) {
    for (const [id, result] of updates) {
      const test = this.#vitest?.state.getReportedEntityById(id);
      if (test?.type === 'test' && result?.state === 'fail') report(test.module);
    }
  }

  /** @param {TestCase} test */
  onTestCaseResult(test) {
    const { state, errors } = test.result();
    const isSlow = (test.diagnostic()?.duration ?? 0) > SLOW_MS;
    if (state === 'passed' && isSlow) process.stdout.write(`ok ${test.fullName}\n`);
    if (state === 'failed') process.stdout.write(`FAIL ${test.fullName}: ${errors[0]?.stack}\n`);
  }

  /** @param {TestModule} module */
  onTestModuleEnd(module) {
    report(module);
  }
}

/**
 * A long test is no part of the gate, so it does not count as skipped there.
 * @param {TestCase} test
 */
function isLeftOut({ tags, project }) {
  return tags.some((tag) => project.config.tagsFilter?.includes(`!${tag}`));
}

/** @param {TestCase} test */
function describeFailure(test) {
  const message = test.result().errors?.[0]?.message ?? '';
  const [firstLine] = message.split('\n');
  return `${test.fullName}: ${firstLine.slice(0, MESSAGE_LENGTH_MAX)}`;
}

/** @param {TestModule} module */
function report(module) {
  const { children } = module;
  const failures = [...children.allTests('failed')].map(describeFailure);
  if (failures.length === 0 && module.state() === 'failed')
    failures.push('An import or a hook failed.');
  /** @type {FileResult} */
  const result = {
    file: module.relativeModuleId,
    passed: [...children.allTests('passed')].length,
    skipped: [...children.allTests('skipped')].filter((test) => !isLeftOut(test)).length,
    failures,
    seconds: Math.round(module.diagnostic().duration) / 1000,
  };
  process.stdout.write(`${RESULT_MARK}${JSON.stringify(result)}\n`);
}
