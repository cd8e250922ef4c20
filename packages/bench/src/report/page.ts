import type { Benchmark, Row, Sample, Samples, Side } from '../benchmark.ts';
import type { MachineFacts } from './machine.ts';
import { ratiosToRelease } from './ratios.ts';
import { mean, median } from './statistics.ts';

interface Result {
  readonly machine: MachineFacts;
  readonly runs: number;
  /** How long all runs took. */
  readonly seconds: number;
  readonly samples: Samples;
}

/** By the benchmark's name. */
export type Results = Readonly<Record<string, Result>>;

interface Column {
  readonly title: string;
  readonly cell: (row: Row) => string;
}

const introduction = `- raftwall runs on three firewalls unless a pair is named, with TLS and the priorities of its systemd unit. The mode is \`async\` unless \`sync\` is named.
- conntrackd runs FT-FW on two, unencrypted, with enlarged buffers and by default with real-time priority. The column "conntrackd" has
  \`DisableExternalCache\`. With the "external cache", its default, flows reach the standby's kernel only at a failover.
- The sides run in turns. Figures are medians unless a mean or a total is named, with raftwall's range in brackets. All firewalls and the load share one machine, so times include the wait for a core.
- Compare figures only within a table. On a virtual machine, the same work can take 1.7 times as long a few hours later, and delays grow tenfold once the cores are full.

[packages/bench](../../packages/bench/README.md) generates this page from [results.json](results.json), which has every run.
[Faults](faults.md) has the effect of each fault on sessions.`;

const columns: readonly (readonly [Side, string])[] = [
  ['conntrackd', 'conntrackd'],
  ['cache', 'external cache'],
  ['none', 'no daemon'],
];

/** The page names its commit and machine once. A section that was measured otherwise names its own. */
export function pageOf(benchmarks: readonly Benchmark[], results: Results): string {
  const origin = commonest(benchmarks.map(({ name }) => originOf(results[name])));
  const sections = benchmarks.flatMap((benchmark) => {
    const result = results[benchmark.name];
    const own = originOf(result) === origin ? [] : [originOf(result)];
    const runs = result ? ` Runs: ${result.runs}.` : '';
    return [
      `## ${benchmark.title}\n${benchmark.method}${runs}`,
      tableOf(benchmark, result?.samples ?? {}),
      ...own,
    ];
  });
  const seconds = benchmarks.reduce((sum, { name }) => sum + (results[name]?.seconds ?? 0), 0);
  const head = `${origin} All runs took ${Math.round(seconds / 60)} minutes.`;
  return `${['# Performance', head, introduction, ...sections].join('\n\n')}\n`;
}

function commonest(texts: readonly string[]): string {
  const countOf = (text: string): number => texts.filter((it) => it === text).length;
  return texts.reduce((best, it) => (countOf(it) > countOf(best) ? it : best));
}

function originOf(result: Result | undefined): string {
  if (result === undefined) return 'Not measured.';
  const { commit, cpu, cores, kernel, node } = result.machine;
  return `Commit ${commit ?? 'unknown'} on ${cpu}, ${cores} cores, Linux ${kernel}, Node.js ${node}.`;
}

/** A Markdown table, without the columns of sides that the benchmark lacks. @param release the version of the side `release` */
export function tableOf(benchmark: Benchmark, samples: Samples, release?: string): string {
  const { rows, sides } = benchmark;
  const columnOf = (side: Side, title: string): Column => ({
    title,
    cell: (row) => summary(row, valuesOf(row, samples[side])),
  });
  const others = columns
    .filter(([side]) => sides.includes(side) || side in samples)
    .map((it) => columnOf(...it));
  if (samples.release !== undefined && release !== undefined)
    others.push(columnOf('release', release), ratioColumn(rows, samples));
  return [
    ['measurement', 'raftwall', ...others.map(({ title }) => title)],
    ['---', '---:', ...others.map(() => '---:')],
    ...rows.map((row) => [
      row.title,
      ownCell(row, samples),
      ...others.map(({ cell }) => cell(row)),
    ]),
  ]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');
}

function ratioColumn(rows: readonly Row[], samples: Samples): Column {
  const cell = ({ key, side }: Row): string =>
    figure(new Map(ratiosToRelease(samples, rows, side)).get(key) ?? Number.NaN);
  return { title: 'ratio', cell };
}

function ownCell(row: Row, samples: Samples): string {
  const values = valuesOf(row, samples[row.side ?? 'raftwall']);
  if (values.length === 0) return 'not measured';
  const [least, most] = [figure(Math.min(...values)), figure(Math.max(...values))];
  return `${summary(row, values)}${least === most || row.isTotal ? '' : ` (${least} to ${most})`}`;
}

export function valuesOf({ key }: Row, samples: readonly Sample[] = []): number[] {
  return samples.flatMap((it) => it[key] ?? []);
}

export function summary({ isTotal, isMean }: Row, values: readonly number[]): string {
  if (values.length === 0) return '';
  return figure(isTotal ? values.reduce((sum, it) => sum + it) : (isMean ? mean : median)(values));
}

/** Three digits, or the whole number from 100 on. Empty if there is no figure. */
export function figure(value: number): string {
  if (!Number.isFinite(value)) return '';
  const digits = value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 };
  return value.toLocaleString('en', digits);
}
