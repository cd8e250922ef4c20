import { ConntrackStatus } from '@raftwall/netlink';
import type { Benchmark, Options, Sample, Side } from '../benchmark.ts';
import type { Lab } from '../lab/lab.ts';
import { flowsOf, type PacketSource, preferSource, usePacketLab } from '../lab/packet-lab.ts';
import { type Loss, lossOf } from '../load/burst-loss.ts';
import { burstRates, findOverload, transitMsMax } from '../load/overload-search.ts';
import type { PacketLoad } from '../load/packet-plan.ts';
import { figure } from '../report/page.ts';
import { reported } from '../run.ts';

const sessionsPerSecond = 100;
const reachedShareMin = 0.98;
/** A virtual machine can lose its cores for a moment. */
const attemptsMax = 3;
const memberDevice = 'eth2';

export const burst: Benchmark = {
  name: 'burst',
  title: 'Crash during a burst',
  method: `Every side is a pair. Daemons that have just started get answered UDP queries through SNAT, and ${sessionsPerSecond} new TCP sessions a second. After 2 s the active firewall is cut off and loses power.
A flow is lost if the standby's kernel lacks it after the failover. The source has real-time priority above all daemons, and a run counts only if it reaches ${100 * reachedShareMin} % of its rate.
First the rate rises in steps from ${figure(burstRates[0]!)} to ${figure(burstRates.at(-1)!)} a second, or to the source's limit, with one run each. The other rows have the first rate at which raftwall loses a third, or else the highest.`,
  rows: [
    {
      key: 'keptUp',
      title: `last step that lost no query older than ${transitMsMax} ms, queries/s`,
    },
    { key: 'reached', title: 'overload: queries answered a second' },
    { key: 'lostQueries', title: 'queries lost' },
    { key: 'lostPercent', title: 'queries lost, %' },
    { key: 'lostSessions', title: 'TCP sessions lost' },
    { key: 'oldestSession', title: 'age of the oldest lost session, ms' },
  ],
  sides: ['raftwall', 'conntrackd', 'cache'],
  optionalSides: ['gather', 'release'],
  settings: ['rate', 'seconds'],
  findRate: (options) =>
    findOverload(options.sides, (side, rate) =>
      reported(`burst, ${side}, step of ${figure(rate)}`, () =>
        validRun(side, { ...options, rate }),
      ),
    ),
  measure: async (side, options) => {
    const sample = await validRun(side, options);
    if (sample === null) throw new Error('The source cannot reach this rate.');
    return sample;
  },
};

/** @returns null if the source cannot reach the rate */
async function validRun(side: Side, options: Options): Promise<Sample | null> {
  for (let attempt = 0; attempt < attemptsMax; attempt += 1) {
    const sample = await usePacketLab(
      side,
      { ...options, cluster: { firewalls: 2 } },
      (lab, source) => {
        preferSource(source, lab, side);
        return measure(lab, source, options);
      },
    );
    if (sample['reached']! >= reachedShareMin * options.rate!) return sample;
    console.error(
      `  Discarded: the source reached ${figure(sample['reached']!)} queries a second.`,
    );
  }
  return null;
}

async function measure(lab: Lab, source: PacketSource, options: Options): Promise<Sample> {
  const { rate, seconds = 2 } = options;
  const queries: PacketLoad = { kind: 'dns', perSecond: rate! };
  const sessions: PacketLoad = { kind: 'session', perSecond: sessionsPerSecond };
  const { value, activeUs, standbyUs } = await lab.observe('burst', async () => {
    const loads = [queries, sessions];
    const sent = await source.ask<'burst'>({ kind: 'burst', loads, seconds, memberDevice });
    lab.assertNoFailover();
    return sent;
  });
  await lab.failOver();
  await lab.finishFailover();

  const loss = async (load: PacketLoad, whenOpen: number, whenCopied: number): Promise<Loss> =>
    lossOf({
      load,
      elapsedMs: value.elapsedMs,
      opened: await flowsOf(lab.active, load.kind, whenOpen),
      standbys: await Promise.all(lab.standbys.map((it) => flowsOf(it, load.kind, whenCopied))),
    });
  // A standby can forward UDP with an unreplied entry, and TCP with one in SYN_RECV.
  const udp = await loss(queries, ConntrackStatus.seenReply, 0);
  const tcp = await loss(sessions, ConntrackStatus.assured, ConntrackStatus.seenReply);
  if (tcp.reached === 0) throw new Error('No TCP session was established.');
  const percentOfCore = (us: number): number => us / value.elapsedMs / 10;
  return {
    reached: udp.reached,
    lostQueries: udp.lost,
    lostPercent: udp.percent,
    oldestQuery: udp.oldestMs,
    skippedQueries: udp.skipped,
    sessionsReached: tcp.reached,
    lostSessions: tcp.lost,
    oldestSession: tcp.oldestMs,
    sourceLateMs: value.lateMsMax,
    sourceCpu: percentOfCore(value.cpuUs),
    activeCpu: percentOfCore(activeUs),
    standbyCpu: percentOfCore(standbyUs),
  };
}
