import { spawnSync } from 'node:child_process';
import { closeSync, fdatasyncSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { cpus, release, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { kernelBuckets } from '../load/kernel-capacity.ts';
import { median } from './statistics.ts';

/** What a figure depends on: the machine, what else it did, and which program was asked for what. */
export interface MachineFacts {
  readonly cpu: string;
  readonly cores: number;
  readonly memoryGiB: number;
  readonly kernel: string;
  readonly node: string;
  /** Median of writing 4 KiB over themselves with fdatasync(2): what one commit on disk costs at least. */
  readonly fdatasyncMs: number;
  /** Processes that wanted to run before the benchmark began (proc(5), loadavg): 0 on an idle machine. */
  readonly loadAverage: number;
  /** Of the conntrack table, which all network namespaces share; null: there is none. */
  readonly conntrackBuckets: number | null;
  readonly date: string;
  /** See `commitOf`. */
  readonly commit: string | null;
  /** What wrote the report, with its arguments. */
  readonly command: string;
}

/**
 * Asked before the benchmark begins, but behind `raiseKernelCapacity`.
 *
 * @param directory A directory on the disk that is used.
 */
export function machineFacts(directory: string): MachineFacts {
  return {
    cpu: cpus()[0]!.model.trim(),
    cores: cpus().length,
    memoryGiB: Math.round(totalmem() / 1024 ** 3),
    kernel: release(),
    node: process.version,
    fdatasyncMs: fdatasyncMs(directory),
    loadAverage: Number(readFileSync('/proc/loadavg', 'utf8').split(' ')[0]),
    conntrackBuckets: kernelBuckets(),
    date: new Date().toISOString().slice(0, 10),
    commit: commitOf(dirname(fileURLToPath(import.meta.url))),
    command: ['npm run bench -w bench --', ...process.argv.slice(2)].join(' '),
  };
}

/**
 * Short name of the commit that a directory is at, with `+` if files differ from it; null outside of a repository. Documents do
 * not count: every report is one.
 */
export function commitOf(directory: string): string | null {
  const git = (...words: readonly string[]) =>
    spawnSync('git', ['--no-optional-locks', ...words], { cwd: directory, encoding: 'utf8' });
  const head = git('rev-parse', '--short', 'HEAD');
  if (head.status !== 0) return null;
  const changes = git(
    'status',
    '--porcelain',
    '--',
    ':(top,exclude)docs',
    ':(top,exclude)README.md',
  );
  return `${head.stdout.trim()}${changes.stdout === '' ? '' : '+'}`;
}

/** Median of 200. */
function fdatasyncMs(directory: string): number {
  const path = join(directory, 'fdatasync');
  const file = openSync(path, 'w');
  const page = new Uint8Array(4096);
  const times = Array.from({ length: 200 }, () => {
    const startMs = performance.now();
    writeSync(file, page, 0, page.length, 0);
    fdatasyncSync(file);
    return performance.now() - startMs;
  });
  closeSync(file);
  rmSync(path);
  return median(times);
}
