import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type FigureRow, reportFigures } from '../report/figures.ts';
import { machineFacts } from '../report/machine.ts';
import { median } from '../report/statistics.ts';
import type { Usage } from './messages.ts';
import { type LoadCost, PipelineCluster } from './pipeline-cluster.ts';

const members = 3;
const fillFlowsPerSecond = 40_000;
/** 50,000 kernel events a second: each flow has three. */
const flowsPerSecond = 50_000 / 3;
const measuredFlows = 83_333;
const runs = 5;
const loopDelayMsMax = 10;

/** @returns flows in the table all the time @throws {Error} If the arguments are not understood. */
function parseLiving(args: readonly string[]): number {
  const options = { flows: { type: 'string', default: '1000000' } } as const;
  const flows = Number(parseArgs({ args: [...args], options }).values.flows);
  if (Number.isInteger(flows) && flows > 0) return flows;
  throw new Error('usage: npm run bench -w bench -- pipeline [--flows 1000000]');
}

/** Runs `work` with a cluster of its own on the disk of the temporary directory. */
async function withCluster<T>(
  size: number,
  work: (cluster: PipelineCluster) => Promise<T>,
): Promise<T> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-bench-'));
  const cluster = await PipelineCluster.start(directory, size);
  try {
    return await work(cluster);
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Where the time of a replicated flow goes: events of a kernel that is made up, through log and table, to messages to one. */
export async function benchPipeline(args: readonly string[]): Promise<void> {
  const living = parseLiving(args);
  const machine = machineFacts(tmpdir());
  const load = { flowsPerSecond, flows: measuredFlows, living };
  const measured: LoadCost[] = [];
  const timed: LoadCost[] = [];
  await withCluster(members, async (cluster) => {
    await cluster.turnOver({ flowsPerSecond: fillFlowsPerSecond, flows: living, living });
    await cluster.turnOver(load);
    for (let run = 0; run < runs; run += 1) timed.push(await cluster.measure(load, 'delay'));
    for (let run = 0; run < runs; run += 1) measured.push(await cluster.measure(load, 'stages'));
  });
  const latency = (what: string, of: (cost: LoadCost) => number): FigureRow => {
    return { what, unit: 'ms', values: timed.map(of) };
  };
  const loopDelay = (node: string, of: (cost: LoadCost) => Usage): FigureRow => {
    const row = latency(`loop delay of ${node}: p99.9`, (cost) => of(cost).loopDelay.p999Ms);
    return { ...row, max: loopDelayMsMax };
  };
  reportFigures({
    name: 'pipeline',
    title: `Where the time of a flow goes, with ${living.toLocaleString('en')} in the table`,
    machine,
    rows: [
      ...costRows(
        'active node',
        measured.map(({ active }) => active),
      ),
      ...costRows(
        'standby',
        measured.flatMap(({ standbys }) => standbys),
      ),
      latency('commit, proposal to applied: p50', ({ commit }) => commit.p50Ms),
      latency('commit, proposal to applied: p99', ({ commit }) => commit.p99Ms),
      loopDelay('the active node', ({ active }) => active),
      loopDelay('a standby', ({ standbys }) => standbys[0]!),
      {
        ...{ what: 'achieved rate', unit: 'flows/s' },
        values: timed.map(({ seconds }) => measuredFlows / seconds),
      },
    ],
    notes: [
      `${members} members, which share one machine, with simulated kernels; ${Math.round(flowsPerSecond).toLocaleString('en')} flows/s, each created, answered and deleted.`,
      'Each stage is main-thread time in one part of the program.',
      'Latencies are from runs without the profiler. Loop delay is the time between two ticks of a 1 ms timer.',
    ],
  });
}

/** What a flow costs such a node: all of it, then the stages of the main thread, the dearest first, and the other threads. */
function costRows(node: string, usages: readonly Usage[]): readonly FigureRow[] {
  const row = (what: string, us: (usage: Usage) => number): FigureRow => {
    const values = usages.map((usage) => us(usage) / measuredFlows);
    return { what: `${node}: ${what}`, unit: 'µs/flow', values };
  };
  const stages = new Set(usages.flatMap(({ stageUs }) => Object.keys(stageUs ?? {})));
  return [
    row('all', ({ cpuUs }) => cpuUs),
    ...[...stages]
      .map((stage) => row(stage, ({ stageUs }) => stageUs?.[stage] ?? 0))
      .sort((one, other) => median(other.values) - median(one.values)),
    row('other threads', ({ cpuUs, mainUs }) => cpuUs - mainUs),
  ];
}
