import { parseArgs } from 'node:util';

/** The arguments of a benchmark whose only option is `--runs`. @throws {Error} If they are not understood. */
export function parseRuns(name: string, args: readonly string[]): number {
  const options = { runs: { type: 'string', default: '5' } } as const;
  const runs = Number(parseArgs({ args: [...args], options }).values.runs);
  if (Number.isInteger(runs) && runs > 0) return runs;
  throw new Error(`usage: npm run bench -w bench -- ${name} [--runs 5]`);
}
