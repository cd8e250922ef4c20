import type { Benchmark } from './benchmark.ts';
import { benchmarks, unpublished } from './benchmarks/all.ts';
import { benchCli } from './cli-bench.ts';
import { writeCodeCache } from './lab/launcher.ts';
import { release } from './lab/release.ts';
import { raiseKernelCapacity } from './load/kernel-capacity.ts';
import { parseOptions, type Request } from './options.ts';
import { checkRegressions, writeBaseline } from './regression/check.ts';
import { machineFacts } from './report/machine.ts';
import { figure, tableOf } from './report/page.ts';
import { ratiosToRelease } from './report/ratios.ts';
import { recordResults } from './report/results.ts';
import { runInTurns } from './run.ts';

/** Three members and one that joins. */
const kernelsMax = 4;

const known = [...benchmarks, ...unpublished];
const tools = new Map<string, (options: readonly string[]) => void | Promise<void>>([
  ['page', () => recordResults(benchmarks, {})],
  ['cli', benchCli],
  ['check', checkRegressions],
  ['baseline', writeBaseline],
]);

const usage = `usage: npm run bench -w bench -- NAME... [options]
Names: all, ${[...known.map(({ name }) => name), ...tools.keys()].join(', ')}.
packages/bench/README.md lists the options.`;

async function run(benchmark: Benchmark, request: Request): Promise<void> {
  writeCodeCache();
  const flows = request.flows ?? benchmark.flows;
  const restoreKernel = flows === undefined ? null : raiseKernelCapacity(flows, kernelsMax);
  try {
    // The lab keeps its data there.
    const machine = machineFacts('/var/tmp');
    const startMs = performance.now();
    const samples = await runInTurns(benchmark, request);
    const seconds = (performance.now() - startMs) / 1_000;
    const measured = benchmark.rows.filter(
      ({ side = 'raftwall', key }) => samples[side]?.[0]?.[key] !== undefined,
    );
    if (measured.length > 0)
      console.log(
        `\n${benchmark.method}\n\n${tableOf({ ...benchmark, rows: measured }, samples, release.version)}\n`,
      );
    for (const side of ['raftwall', 'gather', 'sync'] as const)
      for (const [key, ratio] of ratiosToRelease(samples, benchmark.rows, side))
        console.log(`${key}, ${side} / ${release.version}: ${figure(ratio)}`);
    if (!request.isRecorded || unpublished.includes(benchmark)) return;
    const result = { machine, runs: request.runs, seconds, samples };
    recordResults(benchmarks, { [benchmark.name]: result });
  } finally {
    restoreKernel?.();
  }
}

/** Exits on a usage error, before anything is measured. */
function parse(args: readonly string[]): (readonly [Benchmark, Request])[] {
  const firstOption = args.findIndex((arg) => arg.startsWith('--'));
  const names = firstOption < 0 ? args : args.slice(0, firstOption);
  try {
    if (names.length === 0) throw new Error('Name a benchmark.');
    return names.flatMap((name) => {
      const chosen = name === 'all' ? benchmarks : known.filter((it) => it.name === name);
      if (chosen.length === 0) throw new Error(`There is no benchmark ${name}.`);
      return chosen.map((it) => [it, parseOptions(it, args.slice(names.length))] as const);
    });
  } catch (error) {
    console.error(`${(error as Error).message}\n${usage}`);
    process.exit(2);
  }
}

const args = process.argv.slice(2);
const tool = tools.get(args[0] ?? '');
if (tool !== undefined) await tool(args.slice(1));
else {
  for (const [benchmark, request] of parse(args)) {
    await run(benchmark, request).catch((error: unknown) => {
      console.error(`${benchmark.name} failed, and its rows are unchanged:`, error);
      process.exitCode = 1;
    });
  }
}
