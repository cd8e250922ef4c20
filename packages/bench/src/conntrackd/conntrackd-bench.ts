import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { isDeepStrictEqual, parseArgs } from 'node:util';
import { costedMs } from '../load/flow-cost.ts';
import { eventsPerFlow } from '../load/flow-plan.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { raiseKernelCapacity } from '../load/kernel-capacity.ts';
import { busiestThreads, threadCpuUs } from '../load/thread-cpu.ts';
import { report } from '../report/comparison.ts';
import { KeptRounds } from '../report/kept-rounds.ts';
import { machineFacts } from '../report/machine.ts';
import { type MeasuredLoad, measureRate, measureSide, warmUp } from './measured-side.ts';
import { RaftwallSide } from './raftwall-side.ts';
import { notesOf, type Round, rowsOf } from './rows.ts';
import { firewallsMax, measureRound, type SideName, sideTitles } from './sides.ts';

const name = 'conntrackd';
const threadsShown = 6;
const sideNames = Object.keys(sideTitles) as SideName[];

interface Request {
  readonly pairs: number;
  readonly load: MeasuredLoad;
  readonly isContinued: boolean;
  readonly sides: readonly SideName[];
  readonly profileDirectory: string | null;
}

const usage = `npm run bench -w bench -- conntrackd [--pairs 5] [--rates 5000,10000] [--warm-up 10] [--crash-rate 20000] [--standing 100000] [--side NAME]... [--continue] [--profile DIRECTORY]
Sides: ${sideNames.join(', ')}; by default all. Rounds of raftwall and others are kept, and --continue adds to them; with --pairs 0 it writes their report anew.
--warm-up is in seconds. --profile runs raftwall alone under these rates, and its daemons leave CPU profiles there.`;

/** @throws {Error} If the arguments are not understood. */
function parseRequest(args: readonly string[]): Request {
  const { values } = parseArgs({
    args: [...args],
    options: {
      pairs: { type: 'string', default: '5' },
      rates: { type: 'string', default: '5000,10000' },
      'warm-up': { type: 'string', default: '10' },
      'crash-rate': { type: 'string', default: '20000' },
      standing: { type: 'string', default: '100000' },
      continue: { type: 'boolean', default: false },
      side: { type: 'string', multiple: true, default: [] },
      profile: { type: 'string' },
    },
  });
  const rates = values.rates.split(',').map(Number);
  const texts = [values.pairs, values['crash-rate'], values['warm-up'], values.standing];
  const numbers = texts.map(Number) as [number, number, number, number];
  const [pairs, crashRate, warmUpSeconds, standingFlows] = numbers;
  const isSound =
    [...numbers, ...rates].every(Number.isInteger) &&
    pairs >= 0 &&
    [crashRate, warmUpSeconds, standingFlows, ...rates].every((number) => number > 0);
  const chosen = values.side.filter((side): side is SideName => side in sideTitles);
  if (!isSound || chosen.length < values.side.length) throw new Error(`usage: ${usage}`);
  const sides = chosen.length > 0 ? chosen : sideNames;
  const load = { rates, standingFlows, crashRate, warmUpMs: 1000 * warmUpSeconds };
  const profileDirectory = values.profile === undefined ? null : resolve(values.profile);
  return { pairs, load, sides, profileDirectory, isContinued: values.continue };
}

/** raftwall and conntrackd in several modes, each alone in the same lab under the same load, in turns. */
export async function benchConntrackd(args: readonly string[]): Promise<void> {
  const { pairs, load, isContinued, sides, profileDirectory } = parseRequest(args);
  if (profileDirectory !== null) {
    await profileRaftwall(load, profileDirectory);
    return;
  }
  const kept = new KeptRounds<Round>(name, isContinued);
  const isAlike = (round: Round): boolean =>
    isDeepStrictEqual(round.load, load) && sides.every((side) => side in round.sides);
  if (!kept.rounds.every(isAlike)) {
    throw new Error('the kept rounds had another load or other sides: leave --continue out');
  }
  const restoreKernel = raiseKernelCapacity(load.standingFlows, firewallsMax);
  const machine = machineFacts(tmpdir());
  try {
    for (let pair = 0; pair < pairs; pair += 1) {
      console.error(`round ${pair + 1} of ${pairs}`);
      const { raftwall, ...others } = await measureRound(sides, pair, (side) =>
        measureSide(side, load),
      );
      const isCompared = raftwall !== undefined && sides.length > 1;
      if (isCompared) kept.add({ machine, load, sides: { raftwall, ...others } });
    }
  } finally {
    restoreKernel();
  }
  const { rounds } = kept;
  if (rounds.length === 0) return;
  report({
    name,
    machine,
    rows: rowsOf(rounds),
    title: 'Replicated flows: raftwall and conntrackd',
    ours: sideTitles.raftwall,
    theirs: 'conntrackd',
    notes: [...notesOf(rounds), ...conditions],
  });
}

/** raftwall alone under these rates; its daemons leave CPU profiles, and the busiest threads of each are printed. */
async function profileRaftwall(
  { rates, warmUpMs }: MeasuredLoad,
  directory: string,
): Promise<void> {
  const side = await RaftwallSide.start(directory);
  const traffic = new FlowTraffic(side.active.namespace);
  const pids = [side.active, ...side.standbys].map(({ pid }) => pid);
  console.log(`processes, the active node's first: ${pids.join(', ')}`);
  try {
    await warmUp(side, traffic, Math.max(...rates), warmUpMs);
    for (const rate of rates) {
      const before = pids.map(threadCpuUs);
      console.log(JSON.stringify(await measureRate(side, traffic, rate)));
      for (const [index, pid] of pids.entries()) {
        const threads = busiestThreads(before[index]!, threadCpuUs(pid), threadsShown);
        const text = threads.map(({ thread, us }) => `${thread}: ${(us / 1000).toFixed(0)} ms`);
        console.log(`  threads of process ${pid}: ${text.join(', ')}`);
      }
    }
    await side.stop();
  } finally {
    await traffic.end();
    side.remove();
  }
}

const conditions = [
  'Both run as installed: conntrackd with real-time priority (SCHED_RR), raftwalld with nice -20 for its data thread, -15 for its main thread and -10 for the others. On a full machine that slows the load down, as the rates that were created show.',
  `The load: half TCP connections, half UDP queries, half of both translated; each is created, answered, open for a second and closed, ${eventsPerFlow} kernel events on average. It is made by ctnetlink in the active kernel, at an even pace, by a process that is not counted.`,
  `CPU of a node is user and system time of its daemon from the first flow of a load of ${costedMs / 1000} s until the end of the last one has arrived everywhere, after a warm-up with the same load; of several standbys the mean.`,
  'Kernel to kernel: from the call that makes a flow in the active kernel to the event of that flow in the first standby, one flow at a time in the midst of the load; one that does not come counts as a second.',
  'Memory of a flow: what the resident memory of the daemon has grown by since it was started and empty, by standing flow; what the loads before have left in its buffers is in it.',
  "raftwall commits every flow on the disks of a quorum of three; conntrackd writes nothing to a disk and has one peer. Its buffers are larger than in Debian's example, so that it does not lose for want of them.",
];
