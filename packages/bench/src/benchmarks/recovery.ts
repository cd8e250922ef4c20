import { setTimeout as sleep } from 'node:timers/promises';
import { type Firewall, waitFor } from '@raftwall/lab';
import { ConntrackStatus } from '@raftwall/netlink';
import { type Benchmark, isRaftwall, type Sample, type Side } from '../benchmark.ts';
import { type Lab, namespaceOf } from '../lab/lab.ts';
import { flowsOf } from '../lab/packet-lab.ts';
import { type SessionEnds, useSessionLab } from '../lab/session-lab.ts';
import { monotonicMs } from '../load/clock.ts';
import { awaitAdvert } from '../load/devices.ts';
import { figure } from '../report/page.ts';

const tableSessions = 200_000;
const sessionsPerSecond = 12_500;
const probedSessions = 500;
/** What conntrackd's primary-backup.sh runs on a new MASTER: commit, flush, resync with the kernel, and bulk update. */
const notifyCommands = ['-c', '-f', '-R', '-B'];

export const recovery: Benchmark = {
  name: 'recovery',
  title: 'Recovery after a crash',
  method: `Every side is a pair with ${figure(tableSessions)} TCP sessions through SNAT, and \`nf_conntrack_tcp_loose\` is off. keepalived has the same priority on every side, and sends an advert every 300 ms.
When the standby has all sessions, the MASTER loses power just after an advert, which is the worst moment. As soon as conntrackd's standby has the VIPs, it gets the commands of \`primary-backup.sh\`, beginning with the commit.
${probedSessions} sessions, spread evenly from the oldest to the newest, are probed in turn with a packet in each direction, every millisecond until they pass. The time runs from the first lost packet until the last session has passed.
conntrackd commits in the order of its hash table, so the sample can miss about the last ${figure(100 / probedSessions)} % of the commit. A dump then checks the new MASTER's kernel for every session.`,
  rows: [
    { key: 'all', title: 'until all sessions pass again, ms' },
    { key: 'vips', title: 'until `ip monitor` reports the VIPs on the standby, ms' },
    { key: 'lost', title: 'sessions lost, all runs', isTotal: true },
  ],
  sides: ['raftwall', 'conntrackd', 'cache'],
  optionalSides: ['release'],
  settings: ['flows'],
  runs: 3,
  flows: tableSessions,
  measure: (side, options) =>
    useSessionLab(side, options, async (lab, ends) => {
      const { flows: sessions = tableSessions } = options;
      await ends.ask({ kind: 'open', sessions, perSecond: sessionsPerSecond });
      await waitFor(
        'the standby has all sessions',
        async () => (await replicatedSessions(lab, side)) === sessions || null,
        { intervalMs: 500 },
      );
      // The daemons finish the work that the openings have caused.
      await sleep(2_000);
      if (lab.cluster.holder !== lab.active) throw new Error('The VIPs moved before the crash.');
      return crash(lab, side, ends, sessions);
    }),
};

async function crash(lab: Lab, side: Side, ends: SessionEnds, sessions: number): Promise<Sample> {
  const standby = lab.standbys[0]!;
  const sample = Array.from({ length: probedSessions }, (_, at) =>
    Math.round((at * (sessions - 1)) / (probedSessions - 1)),
  );
  const failOver = async (): Promise<number> => {
    // The request for the probes has left by then.
    await sleep(100);
    awaitAdvert(namespaceOf(standby));
    await lab.failOver();
    const vipsAtMs = monotonicMs();
    for (const it of isRaftwall(side) ? [] : notifyCommands)
      await lab.conntrackdOf(standby).command([it]);
    return vipsAtMs;
  };
  const [{ lostAtMs, passedAtMs }, vipsAtMs] = await Promise.all([
    ends.ask<'recover'>({ kind: 'recover', sample }),
    failOver(),
  ]);
  return {
    all: passedAtMs - lostAtMs,
    vips: vipsAtMs - lostAtMs,
    lost: sessions - (await kernelSessions(standby)),
  };
}

async function replicatedSessions(lab: Lab, side: Side): Promise<number> {
  const standby = lab.standbys[0]!;
  if (side !== 'cache') return kernelSessions(standby);
  const cache = await lab.conntrackdOf(standby).command(['-e', 'ct']);
  return cache.match(/ ESTABLISHED /g)?.length ?? 0;
}

async function kernelSessions(firewall: Firewall): Promise<number> {
  return (await flowsOf(firewall, 'session', ConntrackStatus.seenReply)).size;
}
