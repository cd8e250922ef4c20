import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '../cluster.ts';
import { LabError } from '../errors.ts';
import { Observer } from '../observer.ts';
import {
  countSurvivors,
  type Load,
  onCluster,
  openLoad,
  powerOff,
  powerOn,
  timeline,
} from './stage.ts';

/** Without replication nothing will come back; this long it is given the chance. */
const HOPE_MS = 5000;
/** With fast failover, the first firewall takes the VIPs back within this time. */
const FAILBACK_MS = 3000;

/** The holder loses power. @returns whether every session went on */
async function crash(cluster: Cluster, load: Load, settleMs: number): Promise<boolean> {
  const loser = cluster.holder;
  if (loser === null) throw new LabError('LAB_TIMED_OUT', 'nobody holds the virtual addresses');
  await powerOff(loser, load);
  await cluster.waitTakeover(loser);
  return countSurvivors(cluster, load, settleMs);
}

/** @returns whether every session went on */
async function blackOut(cluster: Cluster, load: Load): Promise<boolean> {
  const last = cluster.powered;
  await Promise.all(last.map((firewall) => powerOff(firewall, load)));
  timeline.note('NO FIREWALL HAS POWER: the flows are only on the disks', 'fault');
  await Promise.all(last.map(powerOn));
  return countSurvivors(cluster, load, HOPE_MS * 3);
}

async function tellFlows(cluster: Cluster): Promise<void> {
  const counts = await Promise.all(
    cluster.powered.map(async (firewall) => `${firewall.id} ${await firewall.kernelFlowCount()}`),
  );
  timeline.note(`flows in the kernels: ${counts.join(', ')}`);
}

async function withoutReplication(cluster: Cluster): Promise<boolean> {
  const load = await openLoad(cluster);
  await tellFlows(cluster);
  const survived = await crash(cluster, load, HOPE_MS);
  load.ssh.close();
  await load.traffic.close();
  return survived;
}

async function withRaftwall(cluster: Cluster): Promise<boolean> {
  const observer = new Observer(cluster);
  observer.start();
  try {
    const load = await openLoad(cluster);
    await tellFlows(cluster);
    const first = cluster.holder;
    const survivedFirst = await crash(cluster, load, HOPE_MS * 2);
    if (first !== null) await powerOn(first);
    await cluster.waitReady();
    await sleep(FAILBACK_MS);
    await cluster.waitActive();
    await tellFlows(cluster);
    const survivedSecond = await crash(cluster, load, HOPE_MS * 2);
    await tellFlows(cluster);
    const survivedLast = await blackOut(cluster, load);
    load.ssh.close();
    await load.traffic.close();
    return survivedFirst && survivedSecond && survivedLast;
  } finally {
    await observer.stop();
  }
}

/** Firewalls fail, without and then with raftwall. @returns the exit status */
export async function tellStory(): Promise<number> {
  timeline.heading('Three firewalls, each for itself');
  const luck = await onCluster(false, withoutReplication);
  timeline.heading('Three firewalls with raftwall');
  const survived = await onCluster(true, withRaftwall, true);
  timeline.heading('Result');
  const verdict = survived
    ? 'The MASTER lost power twice, and then all firewalls did. Every session went on.'
    : 'Sessions were lost: see above.';
  process.stdout.write(`${verdict}\n`);
  if (luck)
    process.stdout.write('But they went on without raftwall too: the lab proves nothing.\n');
  return survived && !luck ? 0 : 1;
}
