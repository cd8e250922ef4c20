import type { Benchmark, Options, Sample, Samples, Side } from './benchmark.ts';
import { figure } from './report/page.ts';

/** Runs the sides in turns. The order rotates, so that no side is always first. */
export async function runInTurns(benchmark: Benchmark, options: Options): Promise<Samples> {
  const { sides, runs } = options;
  const found = options.rate === undefined ? await benchmark.findRate?.(options) : undefined;
  const chosen = found === undefined ? options : { ...options, rate: found.rate };
  const samples: Partial<Record<Side, Sample[]>> = {};
  for (let run = 0; run < runs; run += 1) {
    for (const turn of sides.keys()) {
      const side = sides[(run + turn) % sides.length]!;
      const earlier = samples[side] ?? [];
      if (earlier.length >= runs) continue;
      const title = `${benchmark.name}, ${side}, run ${run + 1} of ${runs}`;
      samples[side] = earlier.concat(await reported(title, () => benchmark.measure(side, chosen)));
    }
  }
  for (const side of sides) Object.assign(samples[side]![0]!, found?.figures[side]);
  return samples;
}

/** Prints a measurement's title, and then its figures and its duration. */
export async function reported<Value extends Sample | Sample[] | null>(
  title: string,
  measure: () => Promise<Value>,
): Promise<Value> {
  console.error(title);
  const startMs = performance.now();
  const value = await measure();
  const samples = ([] as Sample[]).concat(value ?? []);
  const figures = samples.flatMap(Object.entries).map(([key, it]) => `${key}=${figure(it)}`);
  console.error(`  ${figures.join('  ')}  (${figure((performance.now() - startMs) / 1000)} s)`);
  return value;
}
