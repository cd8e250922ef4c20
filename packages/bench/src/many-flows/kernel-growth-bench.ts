import { costedMs, type FlowCost, meterFlowCost } from '../load/flow-cost.ts';
import type { TrafficResult } from '../load/traffic-messages.ts';
import { type FigureRow, reportFigures } from '../report/figures.ts';
import { CrowdedCluster } from './crowded-cluster.ts';
import { flowSteps } from './options.ts';

const flowsPerSecond = 5_000;
const runs = 5;

type Run = FlowCost & TrafficResult;

/** What a flow costs the daemons of the lab while their kernels fill. */
export async function benchKernelGrowth(): Promise<void> {
  const crowd = await CrowdedCluster.start(Math.max(...flowSteps));
  const { machine } = crowd;
  const rows: FigureRow[] = [];
  try {
    for (const [step, flows] of flowSteps.entries()) {
      console.error(`${flows} flows`);
      await crowd.fill(flows - (flowSteps[step - 1] ?? 0));
      const measured: Run[] = [];
      for (let run = 0; run < runs; run += 1) measured.push(await measure(crowd));
      await crowd.assertActiveStayed();
      rows.push(...rowsOf(flows, measured));
    }
  } finally {
    await crowd.remove();
  }
  const title = `CPU of a flow in kernels of ${machine.conntrackBuckets?.toLocaleString('en')} buckets`;
  reportFigures({ name: 'kernel-growth', title, machine, rows, notes });
}

async function measure({ active, standbys, traffic }: CrowdedCluster): Promise<Run> {
  const daemons = standbys.map(({ raftwall }) => raftwall);
  const costOf = meterFlowCost(active.raftwall, daemons);
  const flows = (flowsPerSecond * costedMs) / 1000;
  const result = await traffic.create({ flowsPerSecond, flows, isClosing: true });
  await traffic.finish();
  return { ...result, ...costOf(flows) };
}

function rowsOf(flows: number, measured: readonly Run[]): readonly FigureRow[] {
  const row = (what: string, unit: string, field: keyof Run): FigureRow => {
    const values = measured.map((run) => run[field]);
    return { what: `${flows.toLocaleString('en')} flows: ${what}`, unit, values };
  };
  return [
    row('active node', 'µs/flow', 'activeCpuUsPerFlow'),
    row('a standby', 'µs/flow', 'standbyCpuUsPerFlow'),
    row('achieved rate', 'flows/s', 'achievedPerSecond'),
  ];
}

const notes = [
  `These flows stay open while ${flowsPerSecond.toLocaleString('en')} more a second are created and deleted for ${costedMs / 1000} s. All CPU is divided by the new flows, including the resync of the open ones.`,
  'The three firewalls share the buckets: a dump walks the entries of all three.',
];
