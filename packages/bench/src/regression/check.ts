import { fork, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildOlderTree } from '@raftwall/lab';
import { commitOf } from '../report/machine.ts';
import { benchmarksDirectory } from '../report/results.ts';
import { type Baseline, judgeInPairs, type Measure, type WriteResult } from './judgement.ts';
import { workloads } from './workloads.ts';

/** What is committed: the ratios are those of one machine, the commit has them on any. */
interface KeptBaseline extends Baseline {
  readonly commit: string;
}

const file = join(benchmarksDirectory, 'regression.json');
const thisTree = fileURLToPath(new URL('../../../..', import.meta.url));
const tolerance = 0.3;

/** Writes what the program costs now as the baseline. @throws {Error} If the program is not that of a commit. */
export async function writeBaseline(): Promise<void> {
  const commit = commitOf(thisTree);
  if (commit === null || commit.endsWith('+'))
    throw new Error('a baseline is of a commit: commit the changes first');
  const ratios: Record<string, number> = {};
  for (const name of workloads.keys())
    ratios[name] = Number((await ratioIn(thisTree, name)).toFixed(2));
  const baseline: KeptBaseline = { commit, tolerance, ratios };
  writeFileSync(file, `${JSON.stringify(baseline, null, 2)}\n`);
  console.log(`wrote ${file}`);
}

/** Compares what the program costs with what the baseline's does, in turns: ratios differ between machines by more than the tolerance. */
export async function checkRegressions(): Promise<void> {
  const baseline = JSON.parse(readFileSync(file, 'utf8')) as KeptBaseline;
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-bench-'));
  try {
    const verdicts = await judgeInPairs(baseline, workloads.keys(), {
      before: await measureOf(baseline, directory),
      now: (name) => ratioIn(thisTree, name),
      onBegin: console.error,
    });
    console.log(
      `\nCPU time in steps of a reference, at ${baseline.commit} and now (tolerance ${100 * baseline.tolerance} %)`,
    );
    for (const { name, baseline: wanted, measured, outcome } of verdicts) {
      const figures = [wanted?.toFixed(2) ?? '-', measured.toFixed(2)].map((it) => it.padStart(9));
      console.log(`  ${name.padEnd(60)} ${figures.join(' ')}  ${outcome}`);
    }
    if (verdicts.some(isRegressed)) process.exitCode = 1;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** A checkout without history has the committed ratios alone. */
async function measureOf({ commit, ratios }: KeptBaseline, directory: string): Promise<Measure> {
  if (spawnSync('git', ['cat-file', '-e', commit], { cwd: thisTree }).status !== 0) {
    console.error(`${commit} is not in this checkout: its ratios may be of another machine`);
    return async (name) => ratios[name]!;
  }
  console.error(`building ${commit}`);
  await buildOlderTree(commit, directory, ['bench']);
  return (name) => ratioIn(directory, name);
}

/** In a process of its own. @throws {Error} If it fails. */
function ratioIn(tree: string, name: string): Promise<number> {
  const program = join(tree, 'packages/bench/dist/regression/workload-process.js');
  // What a compiler makes of the code beside it depends on when it gets a core.
  const child = fork(program, [name], { execArgv: ['--single-threaded'] });
  return new Promise((resolve, reject) => {
    child.once('message', (ratio) => resolve(ratio as number));
    child.once('exit', (code) => reject(new Error(`'${name}' ended with status ${code}`)));
  });
}

function isRegressed({ outcome }: WriteResult): boolean {
  return outcome === 'regressed';
}
