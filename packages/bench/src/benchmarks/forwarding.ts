import { setTimeout as sleep } from 'node:timers/promises';
import { type Benchmark, isRaftwall, type Options, type Sample, type Side } from '../benchmark.ts';
import { commandGroups } from '../lab/command-groups.ts';
import { fill } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';
import { Operator } from '../lab/operator.ts';
import { type PingResult, Pings, pingIntervalMs, pingRules } from '../lab/pings.ts';
import { figure } from '../report/page.ts';

const sizes = [0, 100, 20_000, 200_000, 1_000_000];
const defaultSeconds = 180;
const settleMs = 5_000;
/** Its pair shares one core here. */
const conntrackdFlowsPerSecond = 8_000;
const commandFlows = 200_000;
const saveMs = 15_000;
const pair = { firewalls: 2, rules: { extra: pingRules } };

export const forwarding: Benchmark = {
  name: 'forwarding',
  title: 'Delay of forwarded packets',
  method: `Every side is a pair with idle flows. Both daemons share one core with the receive queue of the firewall's inner port.
A ping passes every ${pingIntervalMs} ms from the other core, for ${defaultSeconds} s with each number of flows.`,
  rows: [
    ...sizes.map((flows) => ({
      key: `longest@${flows}`,
      title: `${figure(flows)} flows: longest round trip, ms`,
    })),
    { key: 'lost', title: 'lost pings, all runs', isTotal: true },
  ],
  sides: ['raftwall', 'conntrackd'],
  optionalSides: ['release'],
  settings: ['flows', 'seconds'],
  flows: sizes.at(-1)!,
  measure: (side, options) =>
    Lab.use(side, { ...options, cluster: pair, needsVips: true }, (lab) =>
      measure(lab, side, options),
    ),
};

export const forwardingBesideCommands: Benchmark = {
  name: 'forwarding-commands',
  title: 'Delay of forwarded packets during commands',
  method: `The pings of \`forwarding\` pass a pair with ${figure(commandFlows)} flows, while each command of \`commands\` runs once.
Before the commands that delete flows, the standby stops for ${saveMs / 1_000} s, so that the MASTER saves its flows. The longest delays come first.`,
  rows: [],
  sides: ['raftwall'],
  cases: Object.keys(commandGroups),
  settings: ['flows'],
  runs: 1,
  flows: commandFlows,
  measure: (side, options) => {
    const cluster = { ...pair, sections: { rules: { managed: true } } };
    return Lab.use(side, { ...options, cluster }, (lab) => measureCommands(lab, options));
  },
};

async function measure(lab: Lab, side: Side, options: Options): Promise<Sample> {
  const { flows: only, seconds = defaultSeconds } = options;
  const sample: Sample = { lost: 0 };
  if (isRaftwall(side)) await lab.active.raftwall.command(['flows', 'limit', '9000000']);
  const pings = await Pings.start(lab);
  for (const flows of only === undefined ? sizes : [only]) {
    await fill(lab, flows, isRaftwall(side) ? undefined : conntrackdFlowsPerSecond);
    await sleep(settleMs);
    const { value, activeUs, standbyUs } = await lab.observe(`forwarding-${flows}`, () =>
      pings.during(() => sleep(1_000 * seconds)),
    );
    sample[`longest@${flows}`] = value.longestMs;
    sample[`active@${flows}`] = activeUs / seconds / 10_000;
    sample[`standby@${flows}`] = standbyUs / seconds / 10_000;
    sample['lost']! += value.lost;
  }
  lab.assertNoFailover();
  return sample;
}

async function measureCommands(lab: Lab, options: Options): Promise<Sample> {
  const { cases, flows = commandFlows } = options;
  await lab.active.raftwall.command(['flows', 'limit', String(2 * flows)]);
  await fill(lab, flows);
  const pings = await Pings.start(lab);
  const results: (readonly [string, PingResult])[] = [];
  const during = async (title: string, work: () => Promise<void>): Promise<void> => {
    results.push([title, await pings.during(work)]);
  };
  const operator = new Operator(lab.active, during);
  for (const name of cases) {
    if (name === 'delete') await during('a save', () => saveAlone(lab));
    await commandGroups[name]!(operator, lab);
  }
  results.sort(([, left], [, right]) => right.longestMs - left.longestMs);
  console.log(`\n${forwardingBesideCommands.method}\n`);
  console.log('| | longest round trip, ms | lost pings |\n|---|---:|---:|');
  for (const [title, { longestMs, lost }] of results)
    console.log(`| \`${title}\` | ${figure(longestMs)} | ${lost} |`);
  return { longest: results[0]![1].longestMs };
}

async function saveAlone({ cluster, standbys }: Lab): Promise<void> {
  await standbys[0]!.stopDaemon();
  await sleep(saveMs);
  standbys[0]!.startRaftwall();
  await cluster.waitReady();
}
