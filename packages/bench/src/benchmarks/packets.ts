import { setTimeout as sleep } from 'node:timers/promises';
import { type Firewall, waitFor } from '@raftwall/lab';
import { type Benchmark, isRaftwall, type Row, type Sample, type Side } from '../benchmark.ts';
import { type Lab, type LabOptions, namespaceOf } from '../lab/lab.ts';
import { type PacketSource, preferSource, shortTimeWait, usePacketLab } from '../lab/packet-lab.ts';
import { dumpFlows } from '../load/flow-set.ts';
import { type PacketLoad, scripts } from '../load/packet-plan.ts';
import { figure } from '../report/page.ts';

/** @returns the number of flows */
type Send = (loads: readonly PacketLoad[], seconds: number) => Promise<number>;

const rates = [500, 5_000];
const small = { rate: 50, seconds: 15 };
const lasting = { rate: 5_000, seconds: 4, commitMs: 1_500 };
const rowsOf = (rate: number): Row[] => [
  { key: `active@${rate}`, title: `${figure(rate)} flows/s: active node, µs per flow` },
  { key: `standby@${rate}`, title: `${figure(rate)} flows/s: standby, µs per flow` },
];
const gathered = (row: Row): Row => ({
  ...row,
  side: 'gather',
  title: `\`gatherMs: 10\`, ${row.title}`,
});
const settings = ['rate', 'seconds', 'warm-up'] as const;

export const packets: Benchmark = {
  name: 'packets',
  title: 'CPU per short connection',
  method: `Every side is a pair. TCP connections of 80 ms begin at random times, and their packets pass SNAT. TIME_WAIT lasts a second.
After 6 s of warm-up, the lowest rate runs for ${small.seconds} s and the others for 8 s. With conntrackd, each runs for 2 s. Last, connections that stay open begin for ${lasting.seconds} s.
The source has real-time priority above all daemons.`,
  rows: [
    { key: 'smallActive', title: `${small.rate} flows/s: active node, % of a core` },
    { key: 'smallPair', title: `${small.rate} flows/s: both nodes, % of a core` },
    ...rates.flatMap(rowsOf),
    { key: 'reached@5000', title: '5,000 flows/s: rate that the source reached' },
    { key: 'lastingActive', title: '5,000 lasting flows/s: active node, µs per flow' },
    { key: 'lastingStandby', title: '5,000 lasting flows/s: standby, µs per flow' },
    ...rowsOf(rates[0]!).map(gathered),
  ],
  sides: ['raftwall', 'gather', 'conntrackd', 'cache'],
  optionalSides: ['release'],
  cases: ['small', 'short', 'lasting'],
  settings,
  measure: (side, options) =>
    withPackets(
      side,
      { ...options, cluster: { firewalls: 2, sysctls: shortTimeWait } },
      async (lab, send, source) => {
        preferSource(source, lab, side);
        const { rate, cases, seconds = isRaftwall(side) ? 8 : 2 } = options;
        const sample: Sample = {};

        // The kernel collects expired entries up to a minute late. A dump does so at once, so each measurement has its own deletes.
        const sendAll = async (perSecond: number, length: number): Promise<number> => {
          const startMs = performance.now();
          const flows = await send([{ kind: 'short', perSecond }], length);
          const sendingMs = performance.now() - startMs - scripts.short.steps.at(-1)!.atMs;
          sample[`reached@${perSecond}`] = (1_000 * flows) / sendingMs;
          await waitFor(
            'the connections have expired',
            async () =>
              (
                await Promise.all(lab.cluster.firewalls.map((it) => count(it, scripts.short.port)))
              ).every((it) => it === 0) || null,
            { intervalMs: 300 },
          );
          return flows;
        };
        if (isRaftwall(side)) await sendAll(5_000, options['warm-up'] ?? 6);
        const measure = async (perSecond: number): Promise<Sample> =>
          Object.assign(sample, await cpuOf(lab, perSecond, () => sendAll(perSecond, seconds)));
        if (rate !== undefined || side === 'gather') return await measure(rate ?? rates[0]!);

        const smallSeconds = options.seconds ?? (isRaftwall(side) ? small.seconds : seconds);
        if (cases.includes('small'))
          Object.assign(sample, await smallSiteCpu(lab, send, smallSeconds));
        for (const it of cases.includes('short') ? rates : []) await measure(it);
        if (cases.includes('lasting')) Object.assign(sample, await lastingCpu(lab, send));
        return sample;
      },
    ),
};

export const mix: Benchmark = {
  name: 'mix',
  title: 'Mixed traffic',
  method: `20,000 sessions are open. Of 500 new flows a second, 59 % are short connections, 40 % DNS queries, and 1 % sessions that stay open.
The timeouts are the kernel's defaults, so the table fills for 130 s. Means of the next slices of 36 s.
They include resyncs and the first large checkpoint. Each firewall has its own ext4, and the busiest counts.`,
  rows: [...rowsOf(500), { key: 'disk', title: 'disk writes, GB a day' }].map((it) => ({
    ...it,
    isMean: true,
  })),
  sides: ['raftwall'],
  optionalSides: ['gather', 'release', 'conntrackd', 'cache'],
  settings,
  flows: 100_000,
  measure: (side, options) =>
    withPackets(side, { ...options, needsDisks: true }, async (lab, send) => {
      const { rate = 500, seconds = isRaftwall(side) ? 36 : 3 } = options;
      const loads: PacketLoad[] = [
        { kind: 'short', perSecond: 0.59 * rate },
        { kind: 'dns', perSecond: 0.4 * rate },
        { kind: 'session', perSecond: 0.01 * rate },
      ];
      await send([{ kind: 'session', perSecond: 5_000 }], 4);
      await send(loads, options['warm-up'] ?? 130);
      const samples: Sample[] = [];
      while (samples.length < options.runs)
        samples.push(await cpuOf(lab, rate, () => send(loads, seconds)));
      return samples;
    }),
};

async function smallSiteCpu(lab: Lab, send: Send, seconds: number): Promise<Sample> {
  const loads: PacketLoad[] = [{ kind: 'short', perSecond: small.rate }];
  // By then the work that the warm-up has left is done.
  await send(loads, 3);
  const { activeUs, standbyUs } = await lab.observe('small', () => send(loads, seconds));
  const percentOfCore = (us: number): number => us / seconds / 10_000;
  return { smallActive: percentOfCore(activeUs), smallPair: percentOfCore(activeUs + standbyUs) };
}

async function lastingCpu(lab: Lab, send: Send): Promise<Sample> {
  const {
    value: flows,
    activeUs,
    standbyUs,
  } = await lab.observe('lasting', async () => {
    const sent = await send([{ kind: 'session', perSecond: lasting.rate }], lasting.seconds);
    await sleep(lasting.commitMs);
    return sent;
  });
  return { lastingActive: activeUs / flows, lastingStandby: standbyUs / flows };
}

async function cpuOf(lab: Lab, rate: number, work: () => Promise<number>): Promise<Sample> {
  const {
    value: flows,
    activeUs,
    standbyUs,
    gigabytesPerDay: disk,
  } = await lab.observe(`packets-${rate}`, work);
  return { [`active@${rate}`]: activeUs / flows, [`standby@${rate}`]: standbyUs / flows, disk };
}

/** The TCP entries with this server port. */
async function count(firewall: Firewall, port: number): Promise<number> {
  let found = 0;
  await dumpFlows(namespaceOf(firewall), ({ originalL4 }) =>
    (originalL4 & 0xffff) === port ? found++ : -1,
  );
  return found;
}

/** @throws {Error} If the firewall drops packets, or a standby lacks sessions. The figures would then be too good. */
function withPackets<Result>(
  side: Side,
  options: LabOptions,
  work: (lab: Lab, send: Send, source: PacketSource) => Promise<Result>,
): Promise<Result> {
  return usePacketLab(side, options, async (lab, source) => {
    const { active, standbys } = lab;
    const send: Send = async (loads, seconds) =>
      (await source.ask<'run'>({ kind: 'run', loads, seconds })).flows;
    const sample = await work(lab, send, source);
    lab.assertNoFailover();
    const added = await send([{ kind: 'session', perSecond: 1_000 }], 0.1);
    const sessions = await count(active, scripts.session.port);
    if (sessions < added || (await active.invalidCounters()).forward > 0)
      throw new Error('The firewall has dropped packets of the load.');
    for (const it of side === 'cache' ? [] : standbys)
      await waitFor(
        `${it.id} has the sessions`,
        async () => (await count(it, scripts.session.port)) === sessions || null,
      );
    return sample;
  });
}
