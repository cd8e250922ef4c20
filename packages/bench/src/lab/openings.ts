import { setTimeout as sleep } from 'node:timers/promises';
import { type OpeningsReport, Traffic } from '@raftwall/lab';
import type { Lab } from './lab.ts';
import { prefer } from './launcher.ts';

export const openingsPerSecond = 3_000;
/** Long enough for three retransmissions. */
export const silenceMs = 2_000;
/** Longer than `replication.syncDeadlineMs`, so that the slowest connections count too. */
const tailMs = 300;

/** Starts a TCP client and its server. */
export async function openTraffic({ cluster }: Lab): Promise<Traffic> {
  const { hostA: a, hostB: b } = cluster.topology;
  const traffic = await Traffic.open({ a, b }, { sessions: 0 });
  // At a lower priority than the daemons, client and server would mostly measure their own wait for a core.
  for (const host of [a, b]) for (const pid of await host.pids()) prefer(pid);
  // Below all of these, keepalived could miss its adverts.
  for (const { keepalived } of cluster.firewalls) for (const pid of keepalived.pids) prefer(pid);
  return traffic;
}

/** Opens connections at an even rate, and then closes them. */
export async function connectRound(
  traffic: Traffic,
  rate: number,
  seconds: number,
): Promise<OpeningsReport> {
  await traffic.openIdle(rate, rate * seconds);
  await sleep(1000 * seconds + tailMs);
  const report = await traffic.probe(silenceMs);
  if (report.established === 0) throw new Error('No connection was established.');
  // The probe resets all connections at once. That burst is not part of the next round.
  await sleep(500);
  return report;
}
