import type { Server } from 'node:net';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import type { Cluster } from '../cluster.ts';
import { Observer } from '../observer.ts';
import { PageDoor } from '../page-door.ts';
import {
  countSurvivors,
  type Load,
  onCluster,
  openLoad,
  powerOff,
  powerOn,
  timeline,
} from './stage.ts';

const RAFTWALL = fileURLToPath(new URL('../../../cli/bin/raftwall', import.meta.url));
const SETTLE_MS = 10_000;
const HELP = 'Type "off fw1" to cut its power, "on fw1" to boot it again, or "quit".';

/**
 * Keeps a cluster with traffic running until the user quits.
 * @param ports a listening server for each firewall's dashboard
 * @returns the exit status
 */
export async function keepRunning(ports: readonly Server[]): Promise<number> {
  timeline.heading('Three firewalls with raftwall');
  await onCluster(true, async (cluster) => {
    const observer = new Observer(cluster);
    observer.start();
    const load = await openLoad(cluster);
    timeline.heading('The cluster keeps running');
    for (const [at, { id, raftwall }] of cluster.firewalls.entries()) {
      print(`Dashboard of ${id}: ${new PageDoor(raftwall.socket, ports[at]!).origin}/`);
    }
    print(
      `In another terminal: ${RAFTWALL} --socket ${cluster.firewall('fw2').raftwall.socket} status`,
    );
    print('These ports need no token, so every user of this machine can control the demo.');
    print(HELP);
    await obey(cluster, load);
    await observer.stop();
    return true;
  });
  return 0;
}

async function obey(cluster: Cluster, load: Load): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const [verb, id] = line.trim().toLowerCase().split(/\s+/);
    if (verb === 'quit') return;
    const firewall = cluster.firewalls.find((it) => it.id === id);
    if (firewall === undefined || (verb !== 'on' && verb !== 'off')) print(HELP);
    else if (firewall.powered === (verb === 'on')) print(`${id} is already ${verb}.`);
    else if (verb === 'on') await powerOn(firewall);
    else {
      await powerOff(firewall, load);
      await countSurvivors(cluster, load, SETTLE_MS);
    }
  }
  // Started in the background, without input: only a signal ends it.
  await new Promise(() => undefined);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
