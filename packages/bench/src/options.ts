import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { Benchmark, Options, Setting } from './benchmark.ts';

export interface Request extends Options {
  /** Whether the figures go to the performance page. */
  readonly isRecorded: boolean;
}

/** @throws {Error} If the benchmark has no such option, side, case or value. */
export function parseOptions(benchmark: Benchmark, args: readonly string[]): Request {
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...Object.fromEntries(benchmark.settings.map((name) => [name, { type: 'string' } as const])),
      runs: { type: 'string' },
      side: { type: 'string', multiple: true },
      case: { type: 'string', multiple: true },
      threads: { type: 'boolean' },
      profile: { type: 'string' },
      record: { type: 'boolean' },
    },
  });
  const { side, case: named, threads = false, profile, record = false, ...texts } = values;
  const { optionalSides = [], cases: allCases = [] } = benchmark;
  const choose = <Name extends string>(
    kind: string,
    known: readonly Name[],
    wanted: readonly string[],
  ): Name[] => {
    const chosen = known.filter((it) => wanted.includes(it));
    const unknown = wanted.find((it) => !chosen.includes(it as Name));
    if (unknown !== undefined) {
      const hint = known.length > 0 ? `It has: ${known.join(', ')}.` : `It has no ${kind}s.`;
      throw new Error(`${benchmark.name} has no ${kind} "${unknown}". ${hint}`);
    }
    return chosen;
  };
  const sides = choose('side', [...benchmark.sides, ...optionalSides], side ?? benchmark.sides);
  const cases = choose('case', allCases, named ?? allCases);
  if (record && Object.keys(values).some((name) => name !== 'record' && name !== 'runs')) {
    throw new Error('--record allows only --runs, because the page describes the default method.');
  }
  const numbers: Partial<Record<Setting | 'runs', number>> = {};
  for (const [name, text] of Object.entries(texts)) {
    if (!/^[1-9]\d{0,6}$/.test(text)) throw new Error(`--${name} needs a positive whole number.`);
    numbers[name as Setting] = Number(text);
  }
  return {
    runs: benchmark.runs ?? 5,
    ...numbers,
    sides,
    cases,
    threads,
    profile: profile === undefined ? null : resolve(process.env['INIT_CWD'] ?? '.', profile),
    isRecorded: record || args.length === 0,
  };
}
