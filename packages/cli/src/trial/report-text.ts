import type { Coverage, HealthProblem, TrialMember } from '@raftwall/admin-api/client';
import { classText, forecastText } from '../output/coverage-text.ts';
import { table } from '../output/table.ts';

interface Cost extends Omit<TrialMember, 'priorities'> {
  /** The rates were measured for long enough. Before that, they show the work of the start. */
  readonly settled: boolean;
}

export const settledSeconds = 120;

/** The output of `trial report --json`. */
export interface TrialReport {
  readonly node: string;
  readonly firewalls: readonly string[];
  /** Of the open, forwarded flows, from 0 to 1. null if there are none, or no count. */
  readonly share: number | null;
  /** If not, `share` is an upper bound. */
  readonly replicatedFlowsSafe: boolean;
  /** Planned work in progress, as `status` shows it. */
  readonly planned: string | null;
  readonly forwarded: number;
  readonly replicated: number;
  readonly lost: Coverage['classes'];
  readonly differences: readonly HealthProblem[];
  readonly problems: readonly HealthProblem[];
  /** A sentence for each interface or route that could not be tested. */
  readonly untested: readonly string[];
  readonly advice: readonly HealthProblem[];
  readonly costs: readonly Cost[];
  /** What `trial accept` would change on this firewall. */
  readonly changes: readonly string[];
  /** The firewalls that have yet to accept, in a safe order. */
  readonly order: readonly string[];
}

/** Of each list, so that the report fits one screen. */
const itemsMax = 3;

export function reportText(report: TrialReport): string {
  const { node, changes, order, firewalls, planned } = report;
  const problems = report.problems.filter(({ code }) => code !== 'path-failed');
  const sections = [
    section(shareText(report), lossLines(report)),
    ...(planned === null ? [] : [`planned: ${planned}\n`]),
    section('Differences between the firewalls:', differenceLines(report)),
    ...pathSections(report),
    ...(problems.length > 0 ? [section('Other problems:', few(problems.map(lineOf)))] : []),
    costText(report),
    ...(changes.length > 0 ? [section(`Going live on ${node}:`, changes)] : []),
  ];
  const accept =
    order.length === 0
      ? 'No reachable firewall is in a trial.'
      : `To go live, run \`raftwall trial accept\` on ${order.join(', then on ')}.`;
  const next = firewalls.length < 2 ? 'Run `raftwall join` on the other firewall.' : accept;
  return `${sections.join('\n')}\n${next} To go back, run \`raftwall trial abort\`.\n`;
}

function shareText(report: TrialReport): string {
  const { share, replicatedFlowsSafe, differences, problems } = report;
  if (share === null)
    return 'No forwarded sessions were counted. Run the report again under traffic, with all members running.';
  const forecast = forecastText(report, replicatedFlowsSafe);
  if (replicatedFlowsSafe) return forecast;
  return differences.length + problems.length > 0
    ? `${forecast} The problems below may cost more.`
    : `${forecast} Not all checks have a result yet.`;
}

/** A NAT rule is named even if no session uses it at the moment. */
function lossLines({ lost, advice }: TrialReport): readonly string[] {
  const rules = advice
    .filter(({ code }) => code === 'nat-not-replicated')
    .map((it) => `Rule: ${it.message}`);
  return [
    ...few(lost.map((it) => `${classText(it)}. ${it.cause}\n    ${it.remedy}`)),
    ...few([...new Set(rules)]),
  ];
}

function differenceLines({ differences, costs, firewalls }: TrialReport): readonly string[] {
  if (differences.length > 0) return few(differences.map(lineOf));
  const isCompared = firewalls.length > 1 && costs.length === firewalls.length;
  return [
    isCompared
      ? 'None that affect forwarded traffic.'
      : 'Not known until all firewalls have joined and answer.',
  ];
}

function pathSections({ problems, untested }: TrialReport): readonly string[] {
  const failures = problems.filter(({ code }) => code === 'path-failed');
  const lines = [...few(failures.map(lineOf)), ...few(untested)];
  return lines.length > 0 ? [section('Interfaces and routes:', lines)] : [];
}

function costText({ costs, order }: TrialReport): string {
  const mebibytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`;
  const rows = costs.map((it) => [
    it.id,
    it.settled ? `${(100 * it.cpuShare).toFixed(1)} % of a core` : '-',
    mebibytes(it.memoryBytes),
    mebibytes(it.diskBytes),
    it.settled ? `${((86_400 * it.writtenBytesPerSecond) / 1e9).toFixed(1)} GB a day` : '-',
    it.settled
      ? `${Math.round(it.seconds / 60)} min`
      : `${Math.floor(it.seconds)} s; rates need ${settledSeconds} s`,
  ]);
  const lines = table(['FIREWALL', 'CPU', 'MEMORY', 'DISK', 'WRITES', 'MEASURED FOR'], rows)
    .trimEnd()
    .split('\n');
  return section(
    order.length > 0 ? 'Cost (a live BACKUP needs about as much CPU as the MASTER):' : 'Cost:',
    lines,
  );
}

function lineOf({ severity, message, code }: HealthProblem): string {
  return `${severity}: ${message} [${code}]`;
}

function few(lines: readonly string[]): readonly string[] {
  const more = lines.length - itemsMax;
  return more > 0
    ? [...lines.slice(0, itemsMax), `\`raftwall doctor\` lists ${more} more.`]
    : lines;
}

function section(title: string, lines: readonly string[]): string {
  return `${[title, ...lines].join('\n  ')}\n`;
}
