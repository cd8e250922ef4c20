import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '@raftwall/lab';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { raiseKernelCapacity } from '../load/kernel-capacity.ts';
import { cpuUsOfAll } from '../load/process-cpu.ts';
import { parseRuns } from '../load/runs.ts';
import { namespaceOf } from '../many-flows/crowded-cluster.ts';
import { type ComparedRow, report } from '../report/comparison.ts';
import { machineFacts } from '../report/machine.ts';
import { isKept, warmUp } from './measured-side.ts';
import { RaftwallSide } from './raftwall-side.ts';
import type { Side } from './side.ts';
import { firewallsMax, starts } from './sides.ts';

const warmUpRate = 15_000;
const stepMs = 3_000;
/** A daemon that is still busy for half of this time after the load has fallen behind. */
const afterMs = 200;
const afterDelayMs = 3_000;

interface Sustained {
  readonly flowsPerSecond: number;
  /** Of all daemons together. */
  readonly cpuUsPerFlow: number;
}

/** The highest rate of flows that close before the delay of mode `delayed` ends, beside conntrackd's fastest mode and a kernel alone. */
export async function benchShortFlows(args: readonly string[]): Promise<void> {
  const runs = parseRuns('short-flows', args);
  const machine = machineFacts(tmpdir());
  const restoreKernel = raiseKernelCapacity(200_000, firewallsMax);
  const replicationModes = { default: 'delayed', afterMs: afterDelayMs };
  const [ours, theirs, bare]: [Sustained[], Sustained[], number[]] = [[], [], []];
  const turns = [
    async () => ours.push(await sustain(await RaftwallSide.start(null, { replicationModes }))),
    async () => theirs.push(await sustain(await starts.ftfw())),
  ];
  try {
    for (let run = 0; run < runs; run += 1) {
      for (const turn of run % 2 === 0 ? turns : turns.toReversed()) await turn();
      bare.push(await bareRate());
      const last = [ours, theirs, bare].map((it) => it.at(-1));
      console.error(`run ${run + 1} of ${runs}: ${JSON.stringify(last)}`);
    }
  } finally {
    restoreKernel();
  }
  const row = (what: string, unit: string, key: keyof Sustained): ComparedRow => ({
    ...{ what, unit },
    ...{ ours: ours.map((it) => it[key]), theirs: theirs.map((it) => it[key]) },
  });
  report({
    ...{ name: 'short-flows', title: 'Short flows: mode delayed and conntrackd', machine },
    ...{ ours: 'raftwall, 3 nodes', theirs: 'conntrackd, 2 nodes' },
    rows: [
      { ...row('highest sustained rate', 'flows/s', 'flowsPerSecond'), goal: '>= 2' },
      row('CPU of all daemons at that rate', 'µs/flow', 'cpuUsPerFlow'),
      { what: 'the load alone on one core, without any daemon', unit: 'flows/s', ours: bare },
    ],
    notes: [
      `The flows of the benchmark \`conntrackd\`, which close within 1.5 s. raftwall delays them by ${afterDelayMs / 1000} s. conntrackd runs FT-FW with its external cache.`,
      `The load runs for ${stepMs / 1000} s at the rate at which it takes one core. The rate counts if it was kept, no event was lost and the active daemon is idle ${afterMs} ms later. Otherwise it is lowered by a tenth.`,
      'The daemons have priority over the load, and share the cores with it.',
    ],
  });
}

async function sustain(side: Side): Promise<Sustained> {
  const traffic = new FlowTraffic(side.active.namespace);
  const pids = [side.active, ...side.standbys].map(({ pid }) => pid);
  try {
    await warmUp(side, traffic, warmUpRate, stepMs);
    for (let rate = await fastest(traffic); ; rate *= 0.9) {
      const [remarks, startUs] = [String(await side.remarks()), cpuUsOfAll(pids)];
      const flows = 2 * Math.round((rate * stepMs) / 2000);
      const load = { flowsPerSecond: rate, flows, isClosing: true };
      const { achievedPerSecond } = await traffic.create(load);
      const pausedUs = cpuUsOfAll([side.active.pid]);
      await sleep(afterMs);
      const isIdle = cpuUsOfAll([side.active.pid]) - pausedUs < 500 * afterMs;
      await traffic.finish();
      const cpuUsPerFlow = (cpuUsOfAll(pids) - startUs) / flows;
      const isWhole = String(await side.remarks()) === remarks;
      if (isIdle && isWhole && isKept(achievedPerSecond, rate)) {
        return { flowsPerSecond: achievedPerSecond, cpuUsPerFlow };
      }
    }
  } finally {
    await traffic.end();
    side.remove();
  }
}

/** The rate at which the load's process takes a whole core, beside these listeners. */
async function fastest(traffic: FlowTraffic): Promise<number> {
  const flows = 30_000;
  const startUs = cpuUsOfAll([traffic.pid]);
  await traffic.create({ flowsPerSecond: 30_000, flows, isClosing: true });
  await traffic.finish();
  return (1e6 * flows) / (cpuUsOfAll([traffic.pid]) - startUs);
}

async function bareRate(): Promise<number> {
  const cluster = await Cluster.create({ firewalls: 1, replication: false });
  const traffic = new FlowTraffic(namespaceOf(cluster.firewalls[0]!));
  try {
    await fastest(traffic);
    return await fastest(traffic);
  } finally {
    await traffic.end();
    cluster.remove();
  }
}
