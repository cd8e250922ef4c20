import { tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { raiseKernelCapacity } from '../load/kernel-capacity.ts';
import { cpuUsOfAll } from '../load/process-cpu.ts';
import { type FigureRow, reportFigures } from '../report/figures.ts';
import { machineFacts } from '../report/machine.ts';
import { fill } from './fill.ts';
import { RaftwallSide } from './raftwall-side.ts';
import type { Side } from './side.ts';
import { firewallsMax, sideTitles, starts } from './sides.ts';

const goal = { max: 1.5 } as const;
const fillFlowsPerSecond = 20_000;

const sides = [
  { name: 'raftwall', goal, start: starts.raftwall },
  { name: 'raftwall with TLS', goal, start: () => RaftwallSide.start(null, { tls: true }) },
  { name: 'conntrackd', goal: {}, start: starts.ftfw },
] as const;

interface IdleOptions {
  readonly runs: number;
  readonly flows: number;
  /** Seconds before each measurement. */
  readonly rest: number;
  /** Length of each measurement. */
  readonly seconds: number;
}

/** Percent of a core of each daemon, the active node's first. */
interface Run {
  readonly empty: readonly number[];
  readonly full: readonly number[];
}

/** CPU of daemons that have nothing to replicate, with an empty table and with established flows. */
export async function benchIdle(args: readonly string[]): Promise<void> {
  const options = parseIdle(args);
  const { runs, flows, rest, seconds } = options;
  const restoreKernel = raiseKernelCapacity(flows, firewallsMax);
  const machine = machineFacts(tmpdir());
  const measured = sides.map((side) => ({ ...side, results: [] as Run[] }));
  try {
    for (let run = 0; run < runs; run += 1) {
      for (const { name, start, results } of measured) {
        console.error(`run ${run + 1} of ${runs}: ${name}`);
        results.push(await measure(await start(), options));
        console.error(`  ${JSON.stringify(results.at(-1))}`);
      }
    }
  } finally {
    restoreKernel();
  }
  const tables = [
    ['empty', 'no flows'],
    ['full', `${flows.toLocaleString('en')} flows`],
  ] as const;
  const rows = measured.flatMap(({ name, goal, results }) =>
    tables.flatMap(([table, label]): FigureRow[] => {
      const row = { unit: '% of a core', ...goal };
      const active = results.map((run) => run[table][0]!);
      const standbys = results.flatMap((run) => run[table].slice(1));
      return [
        { ...row, what: `${name}, ${label}: active node`, values: active },
        { ...row, what: `${name}, ${label}: standby`, values: standbys },
      ];
    }),
  );
  const notes = [
    `User and system time of all threads over ${seconds} s, starting ${rest} s after startup or after the last flow. The flows are established and carry no packets.`,
    `${sideTitles.raftwall}, with keepalived and default timers. The active node is the Raft leader, and the standbys are followers.`,
    `${sideTitles.ftfw}.`,
  ];
  reportFigures({ name: 'idle', title: 'CPU of an idle node', machine, rows, notes });
}

async function measure(side: Side, options: IdleOptions): Promise<Run> {
  try {
    const empty = await idlePercents(side, options);
    await fill(side, options.flows, fillFlowsPerSecond);
    return { empty, full: await idlePercents(side, options) };
  } finally {
    side.remove();
  }
}

async function idlePercents(side: Side, { rest, seconds }: IdleOptions): Promise<number[]> {
  const usedUs = (): number[] =>
    [side.active, ...side.standbys].map(({ pid }) => cpuUsOfAll([pid]));
  await delay(rest * 1000);
  const before = usedUs();
  await delay(seconds * 1000);
  return usedUs().map((us, at) => (us - before[at]!) / seconds / 10_000);
}

function parseIdle(args: readonly string[]): IdleOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      runs: { type: 'string', default: '3' },
      flows: { type: 'string', default: '100000' },
      rest: { type: 'string', default: '120' },
      seconds: { type: 'string', default: '60' },
    },
  });
  const options = {
    runs: Number(values.runs),
    flows: Number(values.flows),
    rest: Number(values.rest),
    seconds: Number(values.seconds),
  };
  if (Object.values(options).every((value) => Number.isInteger(value) && value > 0)) return options;
  throw new Error(
    'usage: npm run bench -w bench -- idle [--runs 3] [--flows 100000] [--rest 120] [--seconds 60]',
  );
}
