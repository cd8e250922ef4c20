import type { ComparedRow } from '../report/comparison.ts';
import type { MachineFacts } from '../report/machine.ts';
import { median } from '../report/statistics.ts';
import {
  isKept,
  type MeasuredLoad,
  type RampStep,
  type RateResult,
  type SideResult,
} from './measured-side.ts';
import { type SideName, sideTitles } from './sides.ts';

type OtherName = Exclude<SideName, 'raftwall'>;

/** raftwall and what it is compared with, once each, one after the other on the same machine. */
export interface Round {
  /** Of the command that measured it: rounds may be of several. */
  readonly machine: MachineFacts;
  readonly load: MeasuredLoad;
  readonly sides: { readonly raftwall: SideResult } & Readonly<
    Partial<Record<OtherName, SideResult>>
  >;
}

/** Goals of the ratio raftwall / conntrackd, where there are any. */
const activeGoal = '<= 0.5';
const standbyGoal = '<= 0.5';
const latencyGoalRate = 5_000;
const notShown = '**not shown**, since the load fell behind its rate';

/** The ratios: raftwall against each of the others in turn. All rounds must have had the same load. */
export function rowsOf(rounds: readonly Round[]): readonly ComparedRow[] {
  const { rates } = rounds[0]!.load;
  return [
    ...rates.flatMap((rate, index) =>
      rateRows(rounds, index, `${rate.toLocaleString('en')} flows/s`),
    ),
    ...againstEach(
      rounds,
      'memory of the active node',
      'B/flow',
      (side) => side.activeBytesPerFlow,
    ),
    // The others keep nothing outside of the kernel.
    ...othersIn(rounds)
      .filter((other) => other === 'ftfw')
      .map((other) => against(rounds, other, 'memory of a standby', 'B/flow', standbyBytes)),
  ];
}

function standbyBytes({ standbyBytesPerFlow }: SideResult): number {
  return standbyBytesPerFlow;
}

function rateRows(rounds: readonly Round[], index: number, rate: string): readonly ComparedRow[] {
  const at = (of: (result: RateResult) => number) => (side: SideResult) => of(side.rates[index]!);
  const active = at((result) => result.activeCpuUsPerFlow);
  const standby = at((result) => result.standbyCpuUsPerFlow);
  const p50 = at((result) => result.latency?.p50Ms ?? Number.NaN);
  const p99 = at((result) => result.latency?.p99Ms ?? Number.NaN);
  const bare = at((result) => result.bareCpuUsPerFlow ?? Number.NaN);
  const isLatencyRate = rounds[0]!.load.rates[index] === latencyGoalRate;
  const alone = (name: string, unit: string, of: typeof bare, goal?: string): ComparedRow => ({
    ...{ what: `${rate}: ${name}`, unit, ours: rounds.map(({ sides }) => of(sides.raftwall)) },
    ...(goal === undefined ? {} : { goal }),
  });
  const inKernel = (name: string, of: (side: SideResult) => number): readonly ComparedRow[] =>
    othersIn(rounds)
      .filter((other) => other !== 'ftfw')
      .map((other) => against(rounds, other, `${rate}: ${name}`, 'ms', of));
  return [
    ...againstEach(rounds, `${rate}: CPU of the active node`, 'µs/flow', active, {
      ftfw: activeGoal,
      ftfwInKernel: activeGoal,
    }),
    ...againstEach(rounds, `${rate}: CPU of a standby`, 'µs/flow', standby, {
      ftfwInKernel: standbyGoal,
    }),
    ...inKernel('kernel to kernel, p50', p50),
    ...inKernel('kernel to kernel, p99', p99),
    ...(isLatencyRate ? [alone('kernel to kernel, p50', 'ms', p50, '<= 2')] : []),
    ...(isLatencyRate ? [alone('kernel to kernel, p99', 'ms', p99, '<= 10')] : []),
    alone('CPU of a bare loop that writes the same flows', 'µs/flow', bare),
  ];
}

const others: Readonly<Record<OtherName, string>> = {
  ftfw: 'FT-FW with cache',
  ftfwInKernel: 'FT-FW into the kernel',
  notrack: 'NOTRACK on 3 nodes',
};

/** Those that every round has. */
function othersIn(rounds: readonly Round[]): readonly OtherName[] {
  const names = Object.keys(others) as OtherName[];
  return names.filter((name) => rounds.every(({ sides }) => sides[name] !== undefined));
}

function againstEach(
  rounds: readonly Round[],
  what: string,
  unit: string,
  of: (side: SideResult) => number,
  goals: Partial<Record<SideName, string>> = {},
): readonly ComparedRow[] {
  return othersIn(rounds).map((other) => {
    const row = against(rounds, other, what, unit, of);
    const goal = goals[other];
    return goal === undefined ? row : { ...row, goal };
  });
}

function against(
  rounds: readonly Round[],
  other: OtherName,
  what: string,
  unit: string,
  of: (side: SideResult) => number,
): ComparedRow {
  return {
    what: `${what}, against ${others[other]}`,
    unit,
    ours: rounds.map(({ sides }) => of(sides.raftwall)),
    theirs: rounds.map(({ sides }) => of(sides[other]!)),
  };
}

/** What is counted and not compared by ratio, since the best figure is none at all. */
export function notesOf(rounds: readonly Round[]): readonly string[] {
  const { rates, crashRate } = rounds[0]!.load;
  const names: readonly SideName[] = ['raftwall', ...othersIn(rounds)];
  const list = (name: SideName, of: (side: SideResult) => number): string =>
    rounds.map(({ sides }) => Math.round(of(sides[name]!)).toLocaleString('en')).join(', ');
  const each = (of: (side: SideResult) => number): string =>
    names.map((name) => `${sideTitles[name]}: ${list(name, of)}`).join('; ');
  return [
    `Highest of the rising rates that was kept, run by run: ${each((side) => keptSteps(side).at(-1)?.flowsPerSecond ?? 0)}.`,
    `Replied flows that the worst standby lacked up to that rate: ${each(missingOf)}. Goal, none: ${missingVerdict(rounds)}.`,
    `The same at the rate above it: ${each((side) => side.ramp.at(-1)!.missing)}.`,
    `Flows that a standby kept beyond their end: ${each((side) => Math.max(...side.rates.map(({ left }) => left)))}.`,
    ...rates.map(
      (rate, index) =>
        `Flows a second that were created when ${rate.toLocaleString('en')} were asked for: ${each((side) => side.rates[index]!.achievedPerSecond)}.`,
    ),
    `Replied flows lost when the active node is killed under ${crashRate.toLocaleString('en')} flows/s, run by run: ${each((side) => side.lostAtCrash)}. Goal, no more than conntrackd: ${crashVerdict(rounds)}.`,
    `Flows a second that were created until then: ${each((side) => side.crashAchievedPerSecond)}.`,
    `The rounds were measured by ${[...new Set(rounds.map(originOf))].join(' and ')}.`,
  ];
}

function keptSteps({ ramp }: SideResult): readonly RampStep[] {
  return ramp.slice(0, -1);
}

function missingOf(side: SideResult): number {
  return keptSteps(side).reduce((sum, { missing }) => sum + missing, 0);
}

function missingVerdict(rounds: readonly Round[]): string {
  const ours = rounds.map(({ sides }) => sides.raftwall);
  if (ours.some((side) => missingOf(side) > 0)) return '**not reached**';
  return ours.every((side) => keptSteps(side).length > 0) ? 'reached' : notShown;
}

/** A slower load has less to lose. */
function crashVerdict(rounds: readonly Round[]): string {
  const lostBy = (name: SideName): number =>
    median(rounds.map(({ sides }) => sides[name]!.lostAtCrash));
  if (lostBy('raftwall') > Math.min(...othersIn(rounds).map(lostBy))) return '**not reached**';
  const achieved = median(rounds.map(({ sides }) => sides.raftwall.crashAchievedPerSecond));
  return isKept(achieved, rounds[0]!.load.crashRate) ? 'reached' : notShown;
}

function originOf({ machine: { command, commit, date } }: Round): string {
  return `\`${command}\` (commit ${commit ?? 'unknown'}, ${date})`;
}
