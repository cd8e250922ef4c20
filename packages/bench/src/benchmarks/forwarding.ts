import { setTimeout as sleep } from 'node:timers/promises';
import { type Benchmark, isRaftwall, type Options, type Sample, type Side } from '../benchmark.ts';
import { commandGroups } from '../lab/command-groups.ts';
import { churn, fill } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';
import { Operator } from '../lab/operator.ts';
import { onBothCores, type PingResult, Pings, pingIntervalMs, pingRules } from '../lab/pings.ts';
import { gigabitsPerSecond, startThroughputServer } from '../lab/throughput.ts';
import { figure } from '../report/page.ts';

const sizes = [100, 200_000];
const defaultSeconds = 15;
const settleMs = 3_000;
const throughput = { seconds: 3, flowsPerSecond: 1_000 };
/** It loses events if it falls behind. */
const conntrackdFlowsPerSecond = 8_000;
const commandFlows = 200_000;
const saveMs = 15_000;
const fast = { flows: 1_000_000, seconds: 600, resyncs: 6 };
const pair = { firewalls: 2, rules: { extra: pingRules } };

export const forwarding: Benchmark = {
  name: 'forwarding',
  title: 'Forwarded packets',
  method: `Every side is a pair with idle flows. The daemons of both firewalls share one core with the receive queue of the firewall's inner port.
A ping passes every ${pingIntervalMs} ms from the other core, by default for ${defaultSeconds} s with each number of flows. raftwall then does a full resync, during which the pings count too.
Last, the pings stop, and iperf3 sends one TCP stream for ${throughput.seconds} s, beside ${figure(throughput.flowsPerSecond)} new flows a second through ctnetlink.`,
  rows: [
    ...sizes.map((flows) => ({
      key: `longest@${flows}`,
      title: `${figure(flows)} flows: longest round trip, ms`,
    })),
    { key: 'lost', title: 'lost pings, all runs', isTotal: true },
    { key: 'throughput', title: 'throughput, Gbit/s' },
  ],
  sides: ['raftwall', 'conntrackd', 'none'],
  optionalSides: ['release'],
  settings: ['flows', 'seconds'],
  runs: 3,
  flows: sizes.at(-1)!,
  measure: (side, options) =>
    Lab.use(side, { ...options, cluster: pair, needsVips: true }, (lab) =>
      measure(lab, side, options),
    ),
};

export const forwardingBesideCommands: Benchmark = {
  name: 'forwarding-commands',
  title: 'Delay of forwarded packets during commands',
  method: `The pings of \`forwarding\` pass a pair with ${figure(commandFlows)} flows by default, while each command of \`commands\` runs once.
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

export const forwardingWithFastFailover: Benchmark = {
  name: 'forwarding-fast',
  title: 'Forwarded packets with fast failover',
  method: `The pings of \`forwarding\` pass a pair with \`vrrp.fastFailover\` and ${figure(fast.flows)} flows, for ${fast.seconds} s. Both firewalls do ${fast.resyncs} full resyncs meanwhile.`,
  rows: [
    { key: 'moves', title: 'moves of the VIPs', isTotal: true },
    { key: 'longest', title: 'longest round trip, ms' },
    { key: 'lost', title: 'lost pings', isTotal: true },
  ],
  sides: ['raftwall'],
  optionalSides: ['release'],
  settings: ['flows', 'seconds'],
  runs: 1,
  flows: fast.flows,
  measure: (side, options) => {
    const cluster = { ...pair, fastFailover: true };
    return Lab.use(side, { ...options, cluster }, (lab) => measureFast(lab, options));
  },
};

async function measure(lab: Lab, side: Side, options: Options): Promise<Sample> {
  const { flows: only, seconds = defaultSeconds } = options;
  const sample: Sample = { lost: 0 };
  if (isRaftwall(side)) await lab.active.raftwall.command(['flows', 'limit', '9000000']);
  const pings = await Pings.start(lab);
  for (const flows of only === undefined ? sizes : [only]) {
    const flowsPerSecond = side === 'conntrackd' ? conntrackdFlowsPerSecond : undefined;
    await onBothCores(lab, () => fill(lab, flows, flowsPerSecond));
    await sleep(settleMs);
    const { longestMs, lost, stolenMs } = await pings.during(async () => {
      await lab.observe(`forwarding-${flows}`, () => sleep(1_000 * seconds));
      if (isRaftwall(side)) await lab.active.raftwall.command(['-R']);
    });
    sample[`longest@${flows}`] = longestMs;
    sample[`stolenMs@${flows}`] = stolenMs;
    sample['lost']! += lost;
  }
  pings.stop();
  await startThroughputServer(lab);
  [sample['throughput']] = await Promise.all([
    gigabitsPerSecond(lab, throughput.seconds),
    churn(lab, throughput.flowsPerSecond, throughput.seconds),
  ]);
  lab.assertNoFailover();
  return sample;
}

async function measureFast(lab: Lab, options: Options): Promise<Sample> {
  const { flows = fast.flows, seconds = fast.seconds } = options;
  const { firewalls } = lab.cluster;
  await lab.active.raftwall.command(['flows', 'limit', String(2 * flows)]);
  await fill(lab, flows);
  const pings = await Pings.start(lab);
  let moves = 0;
  lab.standbys[0]!.on('virtualAddress', (has) => {
    if (has) moves += 1;
  });
  const { longestMs, lost, stolenMs } = await pings.during(async () => {
    for (let resync = 0; resync < fast.resyncs; resync += 1) {
      const pause = sleep((1_000 * seconds) / fast.resyncs);
      for (const { raftwall } of firewalls) await raftwall.command(['-R']);
      await pause;
    }
  });
  return { moves, longest: longestMs, lost, stolenMs };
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
    if (name === 'delete') {
      await during('a save', () => saveAlone(lab));
      await during('a start of the standby', () => startStandby(lab));
    }
    await commandGroups[name]!(operator, lab);
  }
  results.sort(([, left], [, right]) => right.longestMs - left.longestMs);
  console.log(`\n${forwardingBesideCommands.method}\n`);
  console.log('| | longest round trip, ms | lost pings | stolen, ms |\n|---|---:|---:|---:|');
  for (const [title, { longestMs, lost, stolenMs }] of results)
    console.log(`| \`${title}\` | ${figure(longestMs)} | ${lost} | ${stolenMs} |`);
  return { longest: results[0]![1].longestMs };
}

async function saveAlone({ standbys }: Lab): Promise<void> {
  await standbys[0]!.stopDaemon();
  await sleep(saveMs);
}

async function startStandby({ cluster, standbys }: Lab): Promise<void> {
  standbys[0]!.startRaftwall();
  await cluster.waitReady();
}
