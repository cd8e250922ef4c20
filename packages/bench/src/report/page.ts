import type { Benchmark, Goal, Row, Sample, Side } from '../benchmark.ts';
import type { MachineFacts } from './machine.ts';
import { median } from './statistics.ts';

/** The runs of each side. Runs with the same index are a pair. */
export type Samples = Readonly<Partial<Record<Side, readonly Sample[]>>>;

interface Result {
  readonly machine: MachineFacts;
  readonly runs: number;
  readonly samples: Samples;
}

/** By the benchmark's name. */
export type Results = Readonly<Record<string, Result>>;

const introduction = `# Performance

[packages/bench](../../packages/bench/README.md) generates this page from [results.json](results.json), which has every run.
[Faults](faults.md) has the effect of each fault on sessions.

- raftwall runs on three firewalls, with TLS, the priorities of its systemd unit, and the mode \`async\` unless a row names \`sync\`.
- conntrackd runs FT-FW on two, unencrypted, with real-time priority and enlarged buffers. The column "conntrackd" has
  \`DisableExternalCache\`. With the "external cache", flows reach the standby's kernel only at a failover.
- The "bare relay" is the floor for Node.js on three firewalls. It sends events and heartbeats over TLS and makes the same kernel writes,
  without a log, a table or resyncs. [The hot path](../internals/hot-path.md) explains the difference.
- The sides run in turns. Figures are medians, with raftwall's range in brackets. The ratio is the median of raftwall / conntrackd over the pairs.
- All firewalls and the load share one machine, so times include the wait for a core. Ratios are more reliable than absolute figures.`;

export function pageOf(benchmarks: readonly Benchmark[], results: Results): string {
  const sections = benchmarks.flatMap((benchmark) => {
    const result = results[benchmark.name];
    return [
      `## ${benchmark.title}\n${benchmark.method}`,
      tableOf(benchmark, result?.samples ?? {}),
      `\`npm run bench -w bench -- ${benchmark.name}\`${result ? `: ${originOf(result)}` : ''}`,
    ];
  });
  return `${[introduction, ...sections].join('\n\n')}\n`;
}

function originOf({ runs, machine }: Result): string {
  const { commit, date, cpu, cores, kernel, node } = machine;
  return `${runs} ${runs === 1 ? 'run' : 'runs'} of commit ${commit ?? 'unknown'}, ${date}. ${cpu}, ${cores} cores, Linux ${kernel}, Node.js ${node}.`;
}

/** A Markdown table, without the columns of sides that the benchmark lacks. */
export function tableOf({ rows, sides }: Benchmark, samples: Samples): string {
  const isPaired = sides.includes('conntrackd');
  const isShown = [
    true,
    true,
    isPaired,
    isPaired,
    sides.includes('cache'),
    sides.includes('relay'),
    true,
  ];
  return [
    ['measurement', 'raftwall', 'conntrackd', 'ratio', 'external cache', 'bare relay', 'goal'],
    ['---', '---:', '---:', '---:', '---:', '---:', '---'],
    ...rows.map((row, at) => cellsOf(row, samples, rows[at - 1]?.key === row.key)),
  ]
    .map((cells) => `| ${cells.filter((_, at) => isShown[at]).join(' | ')} |`)
    .join('\n');
}

/** @param isRepeat The row above has the same figures of conntrackd. */
function cellsOf(row: Row, samples: Samples, isRepeat: boolean): string[] {
  const valuesOf = (side: Side): number[] =>
    (samples[side] ?? []).flatMap((it) => it[row.key] ?? []);
  const summary = (values: readonly number[]): number => {
    if (values.length === 0) return Number.NaN;
    return row.isTotal ? values.reduce((sum, it) => sum + it) : median(values);
  };
  const other = (side: Side): string =>
    isRepeat && valuesOf(side).length > 0 ? 'as above' : figure(summary(valuesOf(side)));
  const [ours, theirs] = [valuesOf(row.side ?? 'raftwall'), valuesOf('conntrackd')];
  const ratios = ours.map((it, run) => it / theirs[run]!);
  const ratio = row.isTotal || ratios.some(Number.isNaN) ? Number.NaN : summary(ratios);
  const [least, most] = [figure(Math.min(...ours)), figure(Math.max(...ours))];
  const range = least === most || row.isTotal ? '' : ` (${least} to ${most})`;
  return [
    row.title,
    ours.length === 0 ? 'not measured' : `${figure(summary(ours))}${range}`,
    other('conntrackd'),
    figure(ratio),
    other('cache'),
    other('relay'),
    row.goal === undefined ? '' : goalText(row.goal, summary(ours), summary(theirs), ratio),
  ];
}

/** A figure that was not measured is NaN, and gets no verdict. */
function goalText(goal: Goal, ours: number, theirs: number, ratio: number): string {
  const judged = (text: string, margin: number): string =>
    Number.isNaN(margin) ? text : `${text}: ${margin >= 0 ? 'reached' : '**missed**'}`;
  if (goal === 'conntrackd') return judged('≤ conntrackd', theirs - ours);
  if ('max' in goal) return judged(`≤ ${goal.max}`, goal.max - ours);
  if ('min' in goal) return judged(`≥ ${goal.min}`, ours - goal.min);
  if ('ratioMax' in goal) return judged(`ratio ≤ ${goal.ratioMax}`, goal.ratioMax - ratio);
  return judged(`ratio ≥ ${goal.ratioMin}`, ratio - goal.ratioMin);
}

/** Three digits, or the whole number from 100 on. Empty if there is no figure. */
export function figure(value: number): string {
  if (!Number.isFinite(value)) return '';
  const digits = value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 };
  return value.toLocaleString('en', digits);
}
