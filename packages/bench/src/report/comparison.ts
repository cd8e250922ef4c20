import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Bar, barChart } from './bar-chart.ts';
import type { MachineFacts } from './machine.ts';
import { median } from './statistics.ts';

/** One thing that was measured on both sides, in pairs: the n-th values of both were measured one after the other. */
export interface ComparedRow {
  readonly what: string;
  readonly unit: string;
  readonly ours: readonly number[];
  /** Absent where only our side was measured. */
  readonly theirs?: readonly number[];
  /** What is wanted of the ratio ours / theirs, or of ours alone, as `>= 5` or `<= 0.5`. With a unit, as `<= 20 ms`, always of ours. Absent where there is no goal. */
  readonly goal?: string;
}

/** A benchmark's outcome, as it is printed and kept. */
export interface Comparison {
  /** Of its files. */
  readonly name: string;
  readonly title: string;
  readonly ours: string;
  readonly theirs: string;
  readonly notes: readonly string[];
  readonly machine: MachineFacts;
  readonly rows: readonly ComparedRow[];
}

/** Where reports and raw numbers are kept. */
export const benchmarksDirectory = fileURLToPath(
  new URL('../../../../docs/benchmarks/', import.meta.url),
);

/** Median of the ratios of the pairs: what the machine did to both in the same minute cancels out. */
function ratioOf({ ours, theirs }: ComparedRow): number | undefined {
  if (theirs === undefined || theirs.includes(0)) return undefined;
  return median(ours.map((value, pair) => value / theirs[pair]!));
}

/** The goal and whether it is reached; empty where there is none. */
function verdictOf(row: ComparedRow): string {
  if (row.goal === undefined) return '';
  const [relation, limit, unit] = row.goal.split(' ');
  const value = (unit === undefined ? ratioOf(row) : undefined) ?? median(row.ours);
  const isReached = relation === '>=' ? value >= Number(limit) : value <= Number(limit);
  return `${row.goal} ${isReached ? 'reached' : '**not reached**'}`;
}

/** Prints the comparison, and keeps it as text with a picture and as raw numbers in `docs/benchmarks`. */
export function report(comparison: Comparison): void {
  const text = comparisonText(comparison);
  console.log(`\n${text}`);
  mkdirSync(benchmarksDirectory, { recursive: true });
  const keep = (suffix: string, content: string): void =>
    writeFileSync(join(benchmarksDirectory, `${comparison.name}.${suffix}`), content);
  keep('md', text);
  keep('json', `${JSON.stringify(comparison, null, 2)}\n`);
  keep('svg', barChart(comparison.title, comparison.rows.flatMap(barOf)));
}

function barOf(row: ComparedRow): Bar[] {
  const ratio = ratioOf(row);
  return ratio === undefined ? [] : [{ label: row.what, value: ratio }];
}

/** The report as Markdown. */
export function comparisonText(comparison: Comparison): string {
  const { name, title, ours, theirs, notes, machine, rows } = comparison;
  const lines = rows.map((row) => {
    const values = [median(row.ours), row.theirs && median(row.theirs), ratioOf(row)];
    const figures = values.map((value) => (value === undefined ? '' : figure(value)));
    return `| ${[row.what, row.unit, ...figures, verdictOf(row)].join(' | ')} |`;
  });
  return [
    `# ${title}`,
    '',
    `Written by \`${machine.command}\`. Medians of ${rows[0]!.ours.length} paired runs; the ratio is the median of the pairs' ratios.`,
    machineLine(machine),
    '',
    `| what | unit | ${ours} | ${theirs} | ratio | goal |`,
    '|---|---|---:|---:|---:|---|',
    ...lines,
    '',
    ...notes.map((note) => `- ${note}`),
    '',
    `![ratios](${name}.svg)`,
    '',
  ].join('\n');
}

/** What the figures depend on, as one sentence. */
export function machineLine(machine: MachineFacts): string {
  const { conntrackBuckets: buckets, commit } = machine;
  const facts = [
    ...[machine.cpu, `${machine.cores} cores`, `${machine.memoryGiB} GiB`],
    ...[`Linux ${machine.kernel}`, `Node.js ${machine.node}`],
    `fdatasync of 4 KiB ${figure(machine.fdatasyncMs)} ms`,
    ...(buckets === null ? [] : [`${buckets.toLocaleString('en')} buckets of conntrack`]),
    `load before ${machine.loadAverage}; commit ${commit ?? 'unknown'}, ${machine.date}`,
  ];
  return `Machine: ${facts.join(', ')}.`;
}

/** Three digits, or all of a large number. */
export function figure(value: number): string {
  if (value >= 1000) return Math.round(value).toLocaleString('en');
  return value >= 100 ? value.toFixed(0) : value >= 10 ? value.toFixed(1) : value.toFixed(2);
}
