import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Benchmark } from '../benchmark.ts';
import { withHeadlines } from './headline.ts';
import { pageOf, type Results } from './page.ts';

export const benchmarksDirectory: string = fileURLToPath(
  new URL('../../../../docs/benchmarks', import.meta.url),
);

export function readResults(directory: string = benchmarksDirectory): Results {
  return JSON.parse(readFileSync(join(directory, 'results.json'), 'utf8')) as Results;
}

/** Replaces the results of the measured benchmarks, keeps the others, and writes the page and the README's figures again. */
export function recordResults(
  benchmarks: readonly Benchmark[],
  measured: Results,
  directory: string = benchmarksDirectory,
): void {
  const text = JSON.stringify({ ...readResults(directory), ...measured }, rounded, 1);
  writeFileSync(join(directory, 'results.json'), `${text}\n`);
  const results = readResults(directory);
  writeFileSync(join(directory, 'README.md'), pageOf(benchmarks, results));
  const readme = join(directory, '../../README.md');
  writeFileSync(readme, withHeadlines(readFileSync(readme, 'utf8'), benchmarks, results));
}

function rounded(_key: string, value: unknown): unknown {
  return typeof value === 'number' ? Number(value.toFixed(3)) : value;
}
