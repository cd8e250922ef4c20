import { residentBytes } from '../load/process-memory.ts';
import { reportFigures } from '../report/figures.ts';
import type { MachineFacts } from '../report/machine.ts';
import { CrowdedCluster } from './crowded-cluster.ts';
import { goalLoad, parseManyFlows } from './options.ts';

const mebibyte = 1024 ** 2;
const bytesPerFlowMax = 150;
const residentMebibytesMax = 350e6 / mebibyte;
/** The flows come as fast as the machine takes them: what that burst needed is given back by then. */
const restMs = 20_000;

/** Resident memory of daemons in the lab, empty and with many flows in table and kernel. */
export async function benchMemory(args: readonly string[]): Promise<void> {
  const { runs, flows } = parseManyFlows('memory', args);
  const measured: Run[] = [];
  for (let run = 0; run < runs; run += 1) {
    console.error(`run ${run + 1} of ${runs}`);
    measured.push(await measure(flows));
    console.error(`  ${JSON.stringify(measured.at(-1)!.nodes)}`);
  }
  const { machine } = measured[0]!;
  const active = measured.map(({ nodes }) => nodes[0]!);
  const standby = measured.flatMap(({ nodes }) => nodes.slice(1));
  const million = flows === goalLoad.flows ? { max: residentMebibytesMax } : {};
  const rowsOf = (name: string, samples: readonly Sample[]) => [
    {
      ...{ what: `${name}: growth`, unit: 'B/flow', max: bytesPerFlowMax },
      values: samples.map(({ empty, rested }) => (rested - empty) / flows),
    },
    {
      ...{ what: `${name}: resident, total`, unit: 'MiB', ...million },
      values: samples.map(({ rested }) => rested / mebibyte),
    },
    {
      ...{ what: `${name}: resident, as the last flows arrive`, unit: 'MiB' },
      values: samples.map(({ full }) => full / mebibyte),
    },
    {
      ...{ what: `${name}: resident, without flows`, unit: 'MiB' },
      values: samples.map(({ empty }) => empty / mebibyte),
    },
  ];
  reportFigures({
    ...{ name: 'memory', title: `Memory with ${flows.toLocaleString('en')} flows`, machine },
    rows: [...rowsOf('active node', active), ...rowsOf('standby', standby)],
    notes: [
      `Resident memory (VmRSS) of the daemon ${restMs / 1000} s after every kernel had all flows, and right after they arrived.`,
    ],
  });
}

/** Bytes. */
interface Sample {
  readonly empty: number;
  readonly full: number;
  readonly rested: number;
}

/** Of one cluster, the active node's first. */
interface Run {
  readonly machine: MachineFacts;
  readonly nodes: readonly Sample[];
}

async function measure(flows: number): Promise<Run> {
  const crowd = await CrowdedCluster.start(flows);
  try {
    const pids = [crowd.active, ...crowd.standbys].map(({ raftwall }) => raftwall.pid);
    const empty = pids.map(residentBytes);
    await crowd.fill(flows);
    const full = pids.map(residentBytes);
    await new Promise((resolve) => setTimeout(resolve, restMs));
    const rested = pids.map(residentBytes);
    const sampleAt = (at: number) => ({ empty: empty[at]!, full: full[at]!, rested: rested[at]! });
    return { machine: crowd.machine, nodes: pids.map((_, at) => sampleAt(at)) };
  } finally {
    await crowd.remove();
  }
}
