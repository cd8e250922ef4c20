import { setTimeout as sleep } from 'node:timers/promises';
import type { OpeningsReport, Traffic } from '@raftwall/lab';
import type { Benchmark, Options, Row, Sample, Side } from '../benchmark.ts';
import { isRaftwall } from '../benchmark.ts';
import { unprotectedFlows } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';
import { connectRound, openingsPerSecond, openTraffic, silenceMs } from '../lab/openings.ts';

const beforeCrashMs = 1_000;

function syncRows(round: string): Row[] {
  return [
    { key: `${round}P50`, side: 'sync', title: `${round}: p50, ms` },
    { key: `${round}P99`, side: 'sync', title: `${round}: p99, ms` },
  ];
}

export const connect: Benchmark = {
  name: 'connect',
  title: 'Connect time',
  method: `In the mode \`sync\`, 3,000 TCP connections a second open through SNAT, in rounds of 2 s. The first round is cold, also for client and server, and the third is warm.
In the fourth, the disks stall and the active firewall loses power. A connection is dead if it then gets no echo.`,
  rows: [
    ...['warm', 'cold'].flatMap(syncRows),
    {
      key: 'unprotected',
      side: 'sync',
      title: 'released unprotected in the first three rounds, all runs',
      isTotal: true,
    },
    {
      key: 'dead',
      side: 'sync',
      title: 'dead, all runs',
      isTotal: true,
    },
  ],
  sides: ['sync', 'conntrackd', 'cache'],
  optionalSides: ['release'],
  settings: ['rate', 'seconds'],
  measure: (side, options) =>
    Lab.use(
      side,
      {
        ...options,
        needsVips: true,
        needsDisks: true,
        cluster: isRaftwall(side) ? { replicationModes: { default: 'sync' } } : {},
      },
      (lab) => measure(lab, side, options),
    ),
};

export const crash: Benchmark = {
  name: 'crash',
  title: 'Crashes with sync',
  method: 'The same load and power loss, with working disks and daemons that have just started.',
  rows: [
    { key: 'established', side: 'sync', title: 'connections established, all runs', isTotal: true },
    { key: 'dead', side: 'sync', title: 'dead, all runs', isTotal: true },
  ],
  sides: ['sync'],
  settings: ['rate'],
  runs: 20,
  measure: (side, options) =>
    Lab.use(side, options, async (lab) => {
      const { established, dead } = await crashRound(
        lab,
        await openTraffic(lab),
        options.rate ?? openingsPerSecond,
      );
      return { established, dead };
    }),
};

async function measure(
  lab: Lab,
  side: Side,
  { rate = openingsPerSecond, seconds = 2 }: Options,
): Promise<Sample> {
  const traffic = await openTraffic(lab);
  const sample: Sample = {};
  let unopened = 0;
  const run = async (round: string): Promise<void> => {
    const { established, connectMs } = await connectRound(traffic, rate, seconds);
    unopened += rate * seconds - established;
    sample[`${round}P50`] = connectMs.p50;
    sample[`${round}P99`] = connectMs.p99;
  };
  for (const round of isRaftwall(side) ? ['cold', 'second', 'warm'] : ['cold', 'warm'])
    await lab.observe(`connect-${round}`, () => run(round));
  if (side !== 'sync') return sample;
  sample['unprotected'] = unprotectedFlows(await lab.active.raftwall.status());
  const { established, dead, connectMs } = await crashRound(lab, traffic, rate);
  const stalled = { stalledP50: connectMs.p50, stalledP99: connectMs.p99 };
  return { ...sample, ...stalled, unopened, established, dead };
}

/** Cuts the power while connections open. If the lab has its own disks, they stall until then. */
async function crashRound(lab: Lab, traffic: Traffic, rate: number): Promise<OpeningsReport> {
  await Promise.all(lab.disks.map((disk) => disk.stall()));
  await traffic.openIdle(rate);
  await sleep(beforeCrashMs);
  lab.assertNoFailover();
  await lab.active.powerLoss();
  await Promise.all([traffic.stopOpening(), ...lab.disks.map((disk) => disk.resume())]);
  await lab.cluster.waitTakeover(lab.active);
  await lab.finishFailover();
  const report = await traffic.probe(silenceMs);
  if (report.established === 0) throw new Error('No connection was established before the crash.');
  return report;
}
