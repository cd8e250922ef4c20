import { fork, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildOlderTree } from '@raftwall/lab';
import { benchmarksDirectory } from '../report/comparison.ts';
import { commitOf } from '../report/machine.ts';
import { median } from '../report/statistics.ts';
import { type Baseline, judge, type Verdict } from './judgement.ts';
import { workloads } from './workloads.ts';

/** What is committed: the ratios are those of one machine, the commit has them on any. */
interface KeptBaseline extends Baseline {
  readonly commit: string;
}

/** The ratio of a workload, by its name. */
type Measure = (name: string) => Promise<number>;

const file = join(benchmarksDirectory, 'regression.json');
const thisTree = fileURLToPath(new URL('../../../..', import.meta.url));
const tolerance = 0.3;
/** Of a workload that seems to have regressed. */
const suspectPairs = 5;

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
    const verdicts = await compare(baseline, await measureOf(baseline, directory));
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

async function compare(baseline: Baseline, measureBaseline: Measure): Promise<readonly Verdict[]> {
  const ratios = { ...baseline.ratios };
  const measured: Record<string, number> = {};
  const measure = async (name: string, pairs: number): Promise<void> => {
    console.error(name);
    const before: number[] = [];
    const now: number[] = [];
    for (let pair = 0; pair < pairs; pair += 1) {
      if (name in ratios) before.push(await measureBaseline(name));
      now.push(await ratioIn(thisTree, name));
    }
    if (name in ratios) ratios[name] = median(before);
    measured[name] = median(now);
  };
  const verdicts = () => judge({ ...baseline, ratios }, measured);
  for (const name of workloads.keys()) await measure(name, 1);
  for (const { name } of verdicts().filter(isRegressed)) await measure(name, suspectPairs);
  return verdicts();
}

/** In a process of its own. @throws {Error} If it fails. */
function ratioIn(tree: string, name: string): Promise<number> {
  const child = fork(join(tree, 'packages/bench/dist/regression/workload-process.js'), [name]);
  return new Promise((resolve, reject) => {
    child.once('message', (ratio) => resolve(ratio as number));
    child.once('exit', (code) => reject(new Error(`'${name}' ended with status ${code}`)));
  });
}

function isRegressed({ outcome }: Verdict): boolean {
  return outcome === 'regressed';
}
