/** @import { FileResult } from './reporter.js' */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The results of one run. Each is on the disk as soon as it is known. */
export class Results {
  #file;
  /** @type {Record<string, Record<string, FileResult>>} */
  #suites = {};
  #earlierSeconds = 0;
  #startMs = performance.now();

  /** @param {string} directory If it has results, the run goes on from them. */
  constructor(directory) {
    this.directory = directory;
    this.#file = join(directory, 'results.json');
    mkdirSync(directory, { recursive: true });
    if (!existsSync(this.#file)) return;
    try {
      const { suites, seconds } = JSON.parse(readFileSync(this.#file, 'utf8'));
      if (!(suites instanceof Object && seconds >= 0)) throw new Error('a field is missing');
      this.#suites = suites;
      this.#earlierSeconds = seconds;
    } catch (error) {
      throw new Error(`${this.#file} is damaged (${error}). Start a new run with --fresh.`);
    }
  }

  /** @returns {number} The time of the run, without its interruptions. */
  get seconds() {
    return this.#earlierSeconds + (performance.now() - this.#startMs) / 1000;
  }

  /**
   * @param {string} suite
   * @param {string} file
   * @returns {FileResult | undefined}
   */
  find(suite, file) {
    return this.#suites[suite]?.[file];
  }

  /**
   * @param {string} suite
   * @param {FileResult} result
   */
  record(suite, result) {
    this.#suites[suite] ??= {};
    this.#suites[suite][result.file] = result;
    const text = JSON.stringify({ seconds: this.seconds, suites: this.#suites }, null, 1);
    writeFileSync(`${this.#file}.new`, text);
    renameSync(`${this.#file}.new`, this.#file);
  }

  /**
   * @param {string} suite
   * @param {string} file
   * @param {string} failure
   */
  recordFailure(suite, file, failure) {
    const known = this.find(suite, file) ?? { file, passed: 0, skipped: 0, seconds: 0 };
    this.record(suite, { ...known, failures: [failure] });
  }
}
