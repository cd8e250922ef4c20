import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { flowSteps } from '../many-flows/options.ts';
import { benchmarksDirectory as directory, machineLine } from '../report/comparison.ts';
import { lineChart } from '../report/line-chart.ts';
import { type MachineFacts, machineFacts } from '../report/machine.ts';
import { median } from '../report/statistics.ts';
import { type LoadCost, PipelineCluster } from './pipeline-cluster.ts';

const flowsPerSecond = 5_000;
const measuredFlows = 20_000;
const fillFlowsPerSecond = 50_000;
/** Of more than three members, which would want more than the two cores of such a machine. */
const slowFillFlowsPerSecond = 10_000;
const runs = 5;
/** Sizes of clusters that have the flows of the second of `flowSteps`. */
const memberSteps = [3, 5, 7];
/** Of a table's flows: one whose key has the hash of one that has just ended is looked up, in vain where the kernel is made up. */
const missingShareMax = 0.001;

/** What a flow costs. */
interface Cost {
  readonly activeUs: number;
  readonly standbyUs: number;
  readonly commitP50Ms: number;
  readonly commitP99Ms: number;
  /** Of the active node's loop, while checkpoints are written. */
  readonly loopDelayP999Ms: number;
}

/** What a flow costs at one size: the medians, and each run. */
interface Point extends Cost {
  readonly members: number;
  readonly flows: number;
  /** Places of the table's index of keys. */
  readonly indexPlaces: number;
  readonly runs: readonly Cost[];
}

/** Cost of a flow at growing tables and clusters: neither shall matter but for the messages to more members. */
export async function benchGrowth(): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), 'raftwall-bench-'));
  try {
    const machine = machineFacts(root);
    const byFlows = await grow(join(root, 'flows'), memberSteps[0]!, flowSteps);
    const byMembers: Point[] = [byFlows[1]!];
    for (const members of memberSteps.slice(1)) {
      byMembers.push(...(await grow(join(root, `${members}`), members, [flowSteps[1]!])));
    }
    keep({ machine, flowsPerSecond, byFlows, byMembers });
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

async function grow(
  place: string,
  members: number,
  steps: readonly number[],
): Promise<readonly Point[]> {
  const cluster = await PipelineCluster.start(place, members);
  const fillPerSecond = members > 3 ? slowFillFlowsPerSecond : fillFlowsPerSecond;
  try {
    const points: Point[] = [];
    let living = 0;
    for (const flows of steps) {
      console.error(`${members} members, ${flows} flows`);
      await cluster.turnOver({
        ...{ flowsPerSecond: fillPerSecond, flows: flows - living, living: flows },
      });
      living = flows;
      const { flows: held, indexPlaces } = await cluster.standing();
      assertFull(held, flows);
      const load = { flowsPerSecond, flows: measuredFlows, living };
      const costs: Cost[] = [];
      for (let run = 0; run < runs; run += 1) {
        costs.push(costOf(await cluster.measure(load, 'cpu')));
      }
      points.push({ members, flows, indexPlaces, ...mediansOf(costs), runs: costs });
    }
    return points;
  } finally {
    await cluster.stop();
    rmSync(place, { recursive: true, force: true });
  }
}

/** @throws {Error} If a table has not the flows that its figures are said to be of. */
function assertFull(held: number, flows: number): void {
  if (Math.abs(held - flows) <= missingShareMax * flows) return;
  throw new Error(`the table has ${held} flows instead of ${flows}`);
}

function costOf({ active, standbys, commit }: LoadCost): Cost {
  const standbysUs = standbys.reduce((sum, { cpuUs }) => sum + cpuUs, 0);
  return {
    activeUs: active.cpuUs / measuredFlows,
    standbyUs: standbysUs / standbys.length / measuredFlows,
    commitP50Ms: commit.p50Ms,
    commitP99Ms: commit.p99Ms,
    loopDelayP999Ms: active.loopDelay.p999Ms,
  };
}

function mediansOf(costs: readonly Cost[]): Cost {
  const of = (name: keyof Cost): number =>
    Number(median(costs.map((cost) => cost[name])).toFixed(2));
  return {
    activeUs: of('activeUs'),
    standbyUs: of('standbyUs'),
    commitP50Ms: of('commitP50Ms'),
    commitP99Ms: of('commitP99Ms'),
    loopDelayP999Ms: of('loopDelayP999Ms'),
  };
}

interface Growth {
  readonly machine: MachineFacts;
  readonly flowsPerSecond: number;
  readonly byFlows: readonly Point[];
  readonly byMembers: readonly Point[];
}

function keep(growth: Growth): void {
  const text = markdown(growth);
  console.log(`\n${text}`);
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, 'growth.md'), text);
  writeFileSync(join(directory, 'growth.json'), `${JSON.stringify(growth, null, 2)}\n`);
  const chart = (
    name: string,
    points: readonly Point[],
    nameOf: (point: Point) => string,
  ): void => {
    const places = points.map((point) => ({
      name: nameOf(point),
      note: `${point.indexPlaces.toLocaleString('en')} places`,
    }));
    const title = { title: `CPU of a flow (${name})`, unit: 'µs' };
    const lines = [
      { name: 'active node', color: '#3b6ea5', values: points.map(({ activeUs }) => activeUs) },
      { name: 'a standby', color: '#b06030', values: points.map(({ standbyUs }) => standbyUs) },
    ];
    writeFileSync(join(directory, `growth-${name}.svg`), lineChart(title, places, lines));
  };
  chart('flows', growth.byFlows, ({ flows }) => flows.toLocaleString('en'));
  chart('members', growth.byMembers, ({ members }) => `${members} members`);
}

function markdown({ machine, byFlows, byMembers }: Growth): string {
  const rows = [...byFlows, ...byMembers.slice(1)].map((point) => {
    const { members, flows, activeUs, standbyUs, commitP50Ms, commitP99Ms } = point;
    const counts = [members, ...[flows, point.indexPlaces].map((it) => it.toLocaleString('en'))];
    const cells = [activeUs, standbyUs, commitP50Ms, commitP99Ms, point.loopDelayP999Ms];
    return `| ${[...counts, ...cells].join(' | ')} |`;
  });
  return [
    '# Cost of a flow with larger tables and clusters',
    '',
    `Written by \`${machine.command}\`: ${flowsPerSecond.toLocaleString('en')} flows/s, each created, answered and deleted, with simulated kernels; medians of ${runs} runs. All members share one machine.`,
    machineLine(machine),
    '',
    '| members | flows | index slots | CPU of a flow, active, µs | a standby, µs | commit p50, ms | p99, ms | loop delay p99.9, ms |',
    '|---:|---:|---:|---:|---:|---:|---:|---:|',
    ...rows,
    '',
    '![by flows](growth-flows.svg)',
    '',
    '![by members](growth-members.svg)',
    '',
  ].join('\n');
}
