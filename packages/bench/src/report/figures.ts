import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Bar, barChart } from './bar-chart.ts';
import { benchmarksDirectory, figure, machineLine } from './comparison.ts';
import type { MachineFacts } from './machine.ts';
import { median } from './statistics.ts';

/** Something of raftwall alone, measured several times. */
export interface FigureRow {
  readonly what: string;
  readonly unit: string;
  readonly values: readonly number[];
  /** Most that the median may be, 0: that any run may have; absent where there is no goal. */
  readonly max?: number;
}

/** Figures of raftwall alone. */
export interface Figures {
  readonly name: string;
  readonly title: string;
  readonly notes: readonly string[];
  readonly machine: MachineFacts;
  readonly rows: readonly FigureRow[];
}

/** Prints the figures, and keeps them as text with a picture and as raw numbers. */
export function reportFigures(figures: Figures, directory: string = benchmarksDirectory): void {
  const text = figuresText(figures);
  console.log(`\n${text}`);
  mkdirSync(directory, { recursive: true });
  const keep = (suffix: string, content: string): void =>
    writeFileSync(join(directory, `${figures.name}.${suffix}`), content);
  keep('md', text);
  keep('json', `${JSON.stringify(figures, null, 2)}\n`);
  keep('svg', plot(figures));
}

/** Shares of the goals; where there are none, the medians of all that has the unit of the first row. */
function plot({ title, rows }: Figures): string {
  // Of a goal of 0 there are no shares.
  const shares = rows.flatMap(({ what, values, max }): Bar[] =>
    max ? [{ label: what, value: median(values) / max }] : [],
  );
  if (shares.length > 0) return barChart(`${title}, median / goal`, shares);
  const { unit } = rows[0]!;
  const alike = rows.filter((row) => row.unit === unit);
  const bars = alike.map(({ what, values }): Bar => ({ label: what, value: median(values) }));
  return barChart(title, bars, unit);
}

/** The report as Markdown. */
export function figuresText({ name, title, notes, machine, rows }: Figures): string {
  const lines = rows.map(({ what, unit, values, max }) => {
    const middle = median(values);
    const judged = max === 0 ? Math.max(...values) : middle;
    const verdict = max !== undefined && judged <= max ? 'reached' : '**not reached**';
    const goal = max === undefined ? '' : `<= ${figure(max)} ${verdict}`;
    const range = [Math.min(...values), Math.max(...values)];
    const cells = [what, unit, ...[middle, ...range].map(figure), values.length, goal];
    return `| ${cells.join(' | ')} |`;
  });
  return [
    `# ${title}`,
    '',
    `Written by \`${machine.command}\`.`,
    machineLine(machine),
    '',
    '| what | unit | median | least | most | runs | goal |',
    '|---|---|---:|---:|---:|---:|---|',
    ...lines,
    '',
    ...notes.map((note) => `- ${note}`),
    '',
    `![medians](${name}.svg)`,
    '',
  ].join('\n');
}
