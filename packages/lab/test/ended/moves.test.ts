import { expect, it } from 'vitest';
import { type Cluster, conntrackView, type Firewall, plan, waitFor } from '../../src/index.ts';
import { LineProcess } from '../support/line-process.ts';
import { withCluster } from '../support/with-cluster.ts';

const [PORT, PER_SECOND] = ['8080', 100];

/** Short connections open and close from now on. @returns a check that no kernel has a closed one as ESTABLISHED */
async function startVisits(cluster: Cluster): Promise<(when: string) => Promise<void>> {
  const { a, b } = cluster.hosts;
  await new LineProcess(b, 'short-connections', ['serve', PORT]).line();
  const client = new LineProcess(a, 'short-connections', [
    'connect',
    PORT,
    plan.hostB,
    `${PER_SECOND}`,
  ]);
  const closed = new Set<number>();
  const awaitCloses = (count: number) => {
    const total = closed.size + count;
    return waitFor(`${count} more connections close`, async () => {
      for (const port of await client.ask<number[]>('')) closed.add(port);
      return closed.size >= total || null;
    });
  };
  const leftOpenOn = async ({ id, namespace }: Firewall) =>
    (await conntrackView(namespace))
      .filter((line) => closed.has(Number(/ESTABLISHED .*? sport=(\d+)/.exec(line)?.[1])))
      .map((line) => `${id}: ${line}`);
  const leftOpen = async () => (await Promise.all(cluster.firewalls.map(leftOpenOn))).flat();
  await awaitCloses(4 * PER_SECOND);
  return async (message) => {
    for (const id of ['fw1', 'fw2']) await cluster.firewall(id).raftwall.waitReady(60);
    await awaitCloses(PER_SECOND);
    await expect.poll(leftOpen, { message, timeout: 5_000, interval: 300 }).toEqual([]);
  };
}

async function transfer(cluster: Cluster, target: Firewall): Promise<void> {
  const master = await cluster.waitActive();
  await master.raftwall.command(['transfer', target.id]);
}

async function restart(firewall: Firewall): Promise<void> {
  expect(await firewall.stopDaemon()).toBe(0);
  firewall.startRaftwall();
}

async function moveAround(cluster: Cluster): Promise<void> {
  const [fw1, fw2] = cluster.firewalls;
  const expectNoneOpen = await startVisits(cluster);
  for (const target of [fw2, fw1, fw2, fw1]) {
    await transfer(cluster, target);
    await expectNoneOpen(`after a transfer to ${target.id}`);
  }
  await restart(fw2);
  await expectNoneOpen("after a standby's restart");
  await restart(fw1);
  await expectNoneOpen("after the MASTER's restart");
}

it('planned moves and restarts of a pair leave no closed connection open', () =>
  withCluster({ firewalls: 2 }, moveAround));
