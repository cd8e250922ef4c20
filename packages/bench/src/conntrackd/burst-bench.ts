import { tmpdir } from 'node:os';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { raiseKernelCapacity } from '../load/kernel-capacity.ts';
import { parseRuns } from '../load/runs.ts';
import { type FigureRow, reportFigures } from '../report/figures.ts';
import { machineFacts } from '../report/machine.ts';
import { median } from '../report/statistics.ts';
import { type Crash, crash } from './measured-side.ts';
import type { Side } from './side.ts';
import { firewallsMax, measureRound } from './sides.ts';

const flowsPerSecond = 20_000;
const burstMs = 2_000;
const sides = ['raftwall', 'ftfwInKernel'] as const;

/** Daemons that have just started take a burst, and the active one is killed amid it. */
export async function benchBurst(args: readonly string[]): Promise<void> {
  const runs = parseRuns('burst', args);
  const machine = machineFacts(tmpdir());
  const restoreKernel = raiseKernelCapacity(100_000, firewallsMax);
  const [ours, theirs]: [Crash[], Crash[]] = [[], []];
  try {
    for (let run = 0; run < runs; run += 1) {
      const { raftwall, ftfwInKernel } = await measureRound(sides, run, burst);
      ours.push(raftwall!);
      theirs.push(ftfwInKernel!);
    }
  } finally {
    restoreKernel();
  }
  const lost = (name: string, crashes: readonly Crash[]): FigureRow => ({
    ...{ what: `${name}: lost`, unit: 'flows' },
    values: crashes.map((it) => it.lostAtCrash),
  });
  const created = (name: string, crashes: readonly Crash[]): FigureRow => ({
    ...{ what: `${name}: created`, unit: 'flows/s' },
    values: crashes.map((it) => it.crashAchievedPerSecond),
  });
  const cpu = (name: string, crashes: readonly Crash[]): FigureRow => ({
    ...{ what: `${name}: CPU of the active daemon`, unit: 'µs/flow' },
    values: crashes.map((it) => it.crashCpuUsPerFlow),
  });
  const slowdown: FigureRow = {
    ...{ what: 'created with conntrackd / with raftwall', unit: 'ratio', max: 1.05 },
    values: ours.map((it, run) => theirs[run]!.crashAchievedPerSecond / it.crashAchievedPerSecond),
  };
  reportFigures({
    ...{ name: 'burst', title: 'A crash amid a burst', machine },
    rows: [
      lost('conntrackd', theirs),
      { ...lost('raftwall', ours), max: median(lost('', theirs).values) },
      created('conntrackd', theirs),
      created('raftwall', ours),
      slowdown,
      cpu('conntrackd', theirs),
      cpu('raftwall', ours),
    ],
    notes: [
      `${flowsPerSecond.toLocaleString('en')} flows a second are asked of daemons that have just started. After ${burstMs / 1000} s the active daemon and the load are killed. Lost flows are replied flows of that kernel which a standby's kernel lacks after the takeover.`,
      'In turns, each in a new lab: raftwall on three firewalls, and conntrackd FT-FW with DisableExternalCache on two.',
      'The daemons have priority over the load, which slows down when the cores are full. It sends 100 flows at a time. A slower load has less to lose, so the losses compare only if both goals are reached.',
    ],
  });
}

async function burst(side: Side): Promise<Crash> {
  const traffic = new FlowTraffic(side.active.namespace);
  // Resolves when its process has started.
  await traffic.finish();
  return crash(side, traffic, flowsPerSecond, burstMs).finally(() => traffic.end());
}
