import { tmpdir } from 'node:os';
import { waitFor } from '@raftwall/lab';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { kernelEntries, raiseKernelCapacity } from '../load/kernel-capacity.ts';
import { parseManyFlows } from '../many-flows/options.ts';
import { type FigureRow, reportFigures } from '../report/figures.ts';
import { machineFacts } from '../report/machine.ts';
import { fill } from './fill.ts';
import type { Side } from './side.ts';
import { firewallsMax, measureRound, sideTitles } from './sides.ts';

/** What the firewall that got the addresses showed; times are from that moment. */
interface Takeover {
  /** Flows that its kernel lacked then. */
  readonly lacking: number;
  /** Until its kernel had them, or its daemon was done. */
  readonly delayMs: number;
  readonly doneMs: number;
  /** Flows that its kernel lacked in the end. */
  readonly lost: number;
}

/** The active firewall loses power with many flows open: how long the next one has the addresses without them. */
export async function benchTakeover(args: readonly string[]): Promise<void> {
  const { runs, flows, flowsPerSecond } = parseManyFlows('takeover', args);
  const restoreKernel = raiseKernelCapacity(flows, firewallsMax);
  const machine = machineFacts(tmpdir());
  const ours: Takeover[] = [];
  const theirs: Takeover[] = [];
  try {
    for (let run = 0; run < runs; run += 1) {
      console.error(`run ${run + 1} of ${runs}`);
      const { raftwall, ftfw } = await measureRound(['raftwall', 'ftfw'], run, async (side) =>
        takeOver(side, await fill(side, flows, flowsPerSecond)),
      );
      ours.push(raftwall!);
      theirs.push(ftfw!);
    }
  } finally {
    restoreKernel();
  }
  reportFigures({
    name: `takeover-${flows}`,
    title: `Takeover with ${flows.toLocaleString('en')} flows`,
    machine,
    rows: [...rowsOf('raftwall', ours, { max: 0 }), ...rowsOf('conntrackd', theirs, {})],
    notes,
  });
}

async function takeOver(side: Side, expected: FlowSet): Promise<Takeover> {
  const { namespace } = await side.fail();
  const startMs = performance.now();
  const elapsedMs = (): number => performance.now() - startMs;
  const lackingNow = (): number => Math.max(0, expected.size - kernelEntries(namespace));
  const lacking = lackingNow();
  let isDone = false;
  const done = side.takeOver().finally(() => {
    isDone = true;
  });
  const look = (): number | null => (isDone || lackingNow() === 0 ? elapsedMs() : null);
  const [doneMs, delayMs] = await Promise.all([
    done.then(elapsedMs),
    lacking === 0 ? 0 : waitFor('its kernel has the flows', look, { intervalMs: 10 }),
  ]);
  return { lacking, delayMs, doneMs, lost: expected.missingIn(await repliedFlows(namespace)) };
}

function rowsOf(
  name: string,
  runs: readonly Takeover[],
  goal: Pick<FigureRow, 'max'>,
): readonly FigureRow[] {
  const row = (what: string, unit: string, field: keyof Takeover): FigureRow => {
    return { what: `${name}: ${what}`, unit, values: runs.map((run) => run[field]) };
  };
  return [
    { ...row('delay added by state', 'ms', 'delayMs'), ...goal },
    row('its daemon is done', 'ms', 'doneMs'),
    row('missing when the VIPs arrive', 'flows', 'lacking'),
    { ...row('missing at the end', 'flows', 'lost'), ...goal },
  ];
}

const notes = [
  `In turns: ${sideTitles.raftwall}; ${sideTitles.ftfw}. With DisableExternalCache conntrackd has nothing to commit either.`,
  'There are no new flows at the power cut, and the standbys are in sync. The benchmark `conntrackd` measures a crash under load.',
  "Delay: from the arrival of the VIPs until the kernel counts as many entries as there are flows. That count includes a few of the firewall's own flows. At the end the flows are compared one by one.",
  'Done: raftwall has a leader and an active node again, and both firewalls are ready; `conntrackd -c` has returned. No keepalived runs beside conntrackd: the commit starts one master-down interval after the power cut.',
];
