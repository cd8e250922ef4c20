import { join } from 'node:path';
import { Cluster } from '../cluster.ts';
import type { Firewall } from '../firewall.ts';
import { hasOneUser } from '../owner.ts';
import { SshSession } from '../ssh-session.ts';
import { Timeline } from '../timeline.ts';
import type { StreamReport } from '../traffic/numbered-stream.ts';
import type { TrafficReport } from '../traffic/protocol.ts';
import { Traffic } from '../traffic/traffic.ts';
import { waitFor } from '../wait.ts';

const SESSIONS = 200;
export const FIREWALLS = 3;

export const timeline = new Timeline(process.stdout);

export interface Load {
  readonly traffic: Traffic;
  readonly ssh: SshSession;
}

export async function openLoad(cluster: Cluster): Promise<Load> {
  const { hostA, hostB } = cluster.topology;
  const traffic = await Traffic.open({ a: hostA, b: hostB }, { sessions: SESSIONS });
  const directory = join(cluster.directory, 'ssh');
  const ssh = await SshSession.open({ directory, client: hostA, server: hostB });
  timeline.note(
    `A talks to B: ${SESSIONS} TCP sessions, ten numbers a second each, and an ssh login`,
  );
  return { traffic, ssh };
}

export async function powerOff(firewall: Firewall, load: Load): Promise<void> {
  timeline.note(`${firewall.id} LOSES POWER, in the middle of it all`, 'fault');
  await firewall.powerLoss();
  load.ssh.mark();
  await load.traffic.mark();
}

export async function powerOn(firewall: Firewall): Promise<void> {
  timeline.note(`${firewall.id} has power again and boots with an empty kernel`);
  await firewall.powerOn();
  firewall.startRaftwall();
  // As under systemd, keepalived starts when raftwalld is up.
  const { restore } = await waitFor(`${firewall.id} is up`, () => firewall.raftwall.status());
  if (restore?.outcome === 'restored') timeline.note(`${firewall.id}: ${restore.description}`);
  firewall.startKeepalived();
}

/** Reports the sessions since the last {@link powerOff}. @returns whether every session went on */
export async function countSurvivors(
  cluster: Cluster,
  load: Load,
  settleMs: number,
): Promise<boolean> {
  const [report, ssh] = await Promise.all([
    load.traffic.settle(settleMs),
    load.ssh.settle(settleMs),
  ]);
  return tell(report, ssh, await cluster.invalidPackets());
}

function tell(report: TrafficReport, ssh: StreamReport, invalid: number): boolean {
  const all = report.survived === report.sessions && ssh.survived;
  const tone = all ? 'good' : 'bad';
  const gap = report.survived === 0 ? '' : `, longest silence ${report.longestGapMs} ms`;
  timeline.note(`${report.survived} of ${report.sessions} sessions go on${gap}`, tone);
  timeline.note(`the ssh login ${ssh.survived ? 'goes on' : 'is dead'}`, tone);
  timeline.note(`${invalid} packets logged as INVALID by rule 5`, tone);
  return all;
}

/** Runs `scenario` on a cluster of its own and tidies up, whatever comes. */
export async function onCluster(
  replication: boolean,
  scenario: (cluster: Cluster) => Promise<boolean>,
  isFast = false,
): Promise<boolean> {
  timeline.restart();
  const cluster = await Cluster.create({
    firewalls: FIREWALLS,
    replication,
    timeline,
    // A user namespace cannot give keepalived real-time priority.
    fastFailover: isFast && !hasOneUser(),
    // The user's Node.js may be newer than any that was tested.
    allowsRuntimeWarnings: true,
  });
  const onInterrupt = (): void => cluster.remove();
  process.once('exit', onInterrupt);
  let done = false;
  try {
    await cluster.start();
    done = await scenario(cluster);
    return done;
  } finally {
    process.off('exit', onInterrupt);
    cluster.remove({ keep: replication && !done });
    if (replication && !done) timeline.note(`logs and data: ${cluster.directory}`, 'bad');
  }
}
