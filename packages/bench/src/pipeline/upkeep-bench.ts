import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LatencySummary } from '../load/latency.ts';
import { parseManyFlows } from '../many-flows/options.ts';
import { reportFigures } from '../report/figures.ts';
import { machineFacts } from '../report/machine.ts';
import type { TurnOver } from './messages.ts';
import { PipelineCluster } from './pipeline-cluster.ts';

const members = 3;
const fillFlowsPerSecond = 40_000;
/** Longer than the pause between two rounds of the checkpoint: one falls into each load. */
const measuredSeconds = 12;
/** Of the 99th percentile beside the work to that without it. */
const latencyRatioMax = 2;

/** Latency of the log in one run, without and beside the work that a durable table makes. */
interface Sample {
  readonly quiet: LatencySummary;
  readonly checkpoints: LatencySummary;
  readonly snapshots: LatencySummary;
}

/** What checkpoints and snapshots of many flows do to the latency of a commit. */
export async function benchUpkeep(args: readonly string[]): Promise<void> {
  const { runs, flows, flowsPerSecond } = parseManyFlows('upkeep', args);
  const load = { flowsPerSecond, flows: measuredSeconds * flowsPerSecond, living: flows };
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-bench-'));
  const machine = machineFacts(directory);
  const clusters: PipelineCluster[] = [];
  const start = async (name: string, isCheckpointed: boolean): Promise<PipelineCluster> => {
    const place = join(directory, name);
    const cluster = await PipelineCluster.start(place, members, { isCheckpointed });
    clusters.push(cluster);
    await cluster.turnOver({ flowsPerSecond: fillFlowsPerSecond, flows, living: flows });
    await cluster.turnOver(load);
    return cluster;
  };
  try {
    const bare = await start('bare', false);
    const durable = await start('durable', true);
    const samples: Sample[] = [];
    for (let run = 1; run <= runs; run += 1) {
      console.error(`run ${run} of ${runs}`);
      samples.push(await measure(bare, durable, load));
      console.error(`  ${JSON.stringify(samples.at(-1))}`);
    }
    report(samples, { flows, flowsPerSecond, machine });
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
    rmSync(directory, { recursive: true, force: true });
  }
}

async function measure(
  bare: PipelineCluster,
  durable: PipelineCluster,
  load: TurnOver,
): Promise<Sample> {
  const quiet = await bare.turnOver(load);
  const checkpoints = await durable.turnOver(load);
  const snapshots = await bare.turnOver({ ...load, isBesideSnapshots: true });
  return { quiet, checkpoints, snapshots };
}

function report(
  samples: readonly Sample[],
  {
    flows,
    flowsPerSecond,
    machine,
  }: {
    readonly flows: number;
    readonly flowsPerSecond: number;
    readonly machine: ReturnType<typeof machineFacts>;
  },
): void {
  const row = (what: string, unit: string, value: (sample: Sample) => number) => {
    return { what, unit, values: samples.map(value) };
  };
  const besides = (['checkpoints', 'snapshots'] as const).flatMap((work) => [
    row(`p50 beside ${work}`, 'ms', (sample) => sample[work].p50Ms),
    row(`p99 beside ${work}`, 'ms', (sample) => sample[work].p99Ms),
    {
      ...row(`p99 beside ${work} / quiet`, '', (it) => it[work].p99Ms / it.quiet.p99Ms),
      max: latencyRatioMax,
    },
  ]);
  reportFigures({
    name: 'upkeep',
    title: `Commit latency beside checkpoints and snapshots of ${flows.toLocaleString('en')} flows`,
    machine,
    rows: [
      row('p50, quiet', 'ms', ({ quiet }) => quiet.p50Ms),
      row('p99, quiet', 'ms', ({ quiet }) => quiet.p99Ms),
      ...besides,
    ],
    notes: [
      `From a batch's proposal until it is applied, while ${flowsPerSecond.toLocaleString('en')} flows a second are created, answered and deleted in the simulated kernel of one of ${members} members. All share one machine.`,
      `Each load lasts ${measuredSeconds} s. Quiet: members that write no table to disk. Checkpoints: incremental, as in the daemon, but every 10 s. Snapshots: the active node takes full snapshots back to back.`,
    ],
  });
}
