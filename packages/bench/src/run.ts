import type { Benchmark, Options, Sample, Samples, Side } from './benchmark.ts';
import { figure } from './report/page.ts';

/** Runs the sides in turns. The order rotates, so that no side is always first. */
export async function runInTurns(benchmark: Benchmark, options: Options): Promise<Samples> {
  const { sides, runs } = options;
  const samples: Partial<Record<Side, Sample[]>> = {};
  for (let run = 0; run < runs; run += 1) {
    for (const turn of sides.keys()) {
      const side = sides[(run + turn) % sides.length]!;
      const earlier = samples[side] ?? [];
      if (earlier.length >= runs) continue;
      console.error(`${benchmark.name}, ${side}, run ${run + 1} of ${runs}`);
      const startMs = performance.now();
      const added = [await benchmark.measure(side, options)].flat();
      samples[side] = [...earlier, ...added];
      const figures = added.flatMap(Object.entries).map(([key, it]) => `${key}=${figure(it)}`);
      console.error(`  ${figures.join('  ')}  (${figure((performance.now() - startMs) / 1000)} s)`);
    }
  }
  return samples;
}
