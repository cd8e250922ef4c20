import { parseArgs } from 'node:util';

/** Table sizes at which a growing cluster is measured. */
export const flowSteps: readonly number[] = [10_000, 100_000, 1_000_000, 1_500_000];

/** What the goals are stated for. */
export const goalLoad = { flows: 1_000_000, flowsPerSecond: 20_000 } as const;

/** What the benchmarks with many flows are told. */
export interface ManyFlowsOptions {
  readonly runs: number;
  readonly flows: number;
  /** Flows a second that come and go meanwhile, where a load runs. */
  readonly flowsPerSecond: number;
}

/** @throws {Error} If the arguments are not understood. */
export function parseManyFlows(name: string, args: readonly string[]): ManyFlowsOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      runs: { type: 'string', default: '5' },
      flows: { type: 'string', default: String(goalLoad.flows) },
      rate: { type: 'string', default: String(goalLoad.flowsPerSecond) },
    },
  });
  const numbers = [values.runs, values.flows, values.rate].map(Number);
  const [runs, flows, flowsPerSecond] = numbers as [number, number, number];
  const isSound = numbers.every((number) => Number.isInteger(number) && number > 0);
  if (isSound) return { runs, flows, flowsPerSecond };
  throw new Error(
    `usage: npm run bench -w bench -- ${name} [--runs 5] [--flows 1000000] [--rate 20000]`,
  );
}
