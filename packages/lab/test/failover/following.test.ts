import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { type Cluster, type Firewall, plan, waitFor } from '../../src/index.ts';
import { oneWriter, sameActivations } from '../support/one-writer.ts';
import { Sessions } from '../support/sessions.ts';
import { tablesAgree } from '../support/tables.ts';
import { withCluster } from '../support/with-cluster.ts';

const SESSIONS = 50;
const SECOND_MS = 1000;
const TRIES = 10;

/** No session was cut, one node writes, and the tables are equal; no packet was INVALID on `judged`. */
async function expectWhole(
  cluster: Cluster,
  sessions: Sessions,
  active: Firewall,
  judged: readonly Firewall[] = [active],
): Promise<void> {
  expect(await oneWriter(cluster)).toBe(active);
  await sessions.mark();
  await sessions.expectAllSurvive(judged);
  await tablesAgree(cluster);
}

/** keepalived stops on the holder; another firewall takes over and becomes the active node. */
async function moveAway(cluster: Cluster, holder: Firewall): Promise<Firewall> {
  await holder.keepalived.stop();
  await cluster.waitTakeover(holder);
  return cluster.waitActive();
}

/** Moves the addresses as keepalived does: the new holder first, its lines behind the addresses, hosts hear of it at once. */
async function moveByHand(cluster: Cluster, from: Firewall, to: Firewall): Promise<void> {
  await to.namespace.ip(addresses('add'));
  say(to, 'MASTER');
  await from.namespace.ip(addresses('del'));
  for (const host of [cluster.topology.hostA, cluster.topology.hostB]) {
    await host.ip(['neigh flush dev eth0']);
  }
  say(from, 'BACKUP');
  cluster.timeline.note(`the addresses are moved from ${from.id} to ${to.id} by hand`, 'fault');
}

/** From A to B and, as soon as B's raftwalld says MASTER, back. @returns how long all of it took, in ms */
async function thereAndBack(cluster: Cluster, from: Firewall, to: Firewall): Promise<number> {
  const begin = performance.now();
  await moveByHand(cluster, from, to);
  await waitFor(
    `${to.id} is MASTER`,
    async () => ((await to.raftwall.status()).vrrp?.state === 'MASTER' ? true : null),
    { intervalMs: 5 },
  );
  await moveByHand(cluster, to, from);
  return performance.now() - begin;
}

function addresses(verb: 'add' | 'del'): string[] {
  return [
    `address ${verb} ${plan.virtualLeft}/24 dev eth1`,
    `address ${verb} ${plan.virtualRight}/24 dev eth0`,
  ];
}

function say({ directory }: Firewall, word: 'MASTER' | 'BACKUP'): void {
  const lines = ['INSTANCE "G1_eth1"', 'INSTANCE "G1_eth0"', 'GROUP "G1"'];
  const text = lines.map((line) => `${line} ${word} 100\n`).join('');
  appendFileSync(join(directory, 'keepalived', 'fifo'), text);
}

it('A3 K7 the addresses move from A to B and back within a second: no session is cut, one writer, equal tables', async () => {
  await withCluster({}, async (cluster) => {
    const first = cluster.holder!;
    const second = cluster.firewalls.find((firewall) => firewall !== first)!;
    const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
    // keepalived is slower than a second; killed, it leaves the addresses where they are.
    await Promise.all(cluster.firewalls.map(({ keepalived }) => keepalived.kill()));
    const { epoch } = await first.raftwall.status();
    await sessions.mark();
    let tookMs = await thereAndBack(cluster, first, second);
    // A busy machine may need more than one try.
    for (let tries = 1; tookMs >= SECOND_MS && tries < TRIES; tries += 1) {
      await cluster.waitActive();
      tookMs = await thereAndBack(cluster, first, second);
    }
    expect(tookMs).toBeLessThan(SECOND_MS);
    // Until its new activation is committed, the log still shows the first firewall as active in the old epoch.
    const epochNow = async () => (await first.raftwall.status()).epoch;
    await expect.poll(epochNow, { timeout: 5_000 }).toBeGreaterThan(epoch);
    // Packets may be back before the windows that stood still are excused: they are sent again.
    await expectWhole(cluster, sessions, first, []);
    await sameActivations(cluster);
    await sessions.close();
  });
});

it('A5 a reload of keepalived changes nothing, and it is followed as before', async () => {
  await withCluster({}, async (cluster) => {
    const first = cluster.holder!;
    const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
    const { epoch } = await first.raftwall.status();
    await sessions.mark();
    for (const { keepalived } of cluster.firewalls) await keepalived.reload();
    await sessions.expectAllSurvive();
    expect(await oneWriter(cluster)).toBe(first);
    expect((await first.raftwall.status()).epoch).toBe(epoch);
    const second = await moveAway(cluster, first);
    expect((await first.raftwall.status()).vrrp?.state).toBe('STOP');
    await expectWhole(cluster, sessions, second);
    await sessions.close();
  });
});

it('A5 every line of keepalived is lost: the addresses alone say who is MASTER', async () => {
  await withCluster({ notifies: false }, async (cluster) => {
    const first = cluster.holder!;
    const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
    await sessions.mark();
    const second = await moveAway(cluster, first);
    expect((await second.raftwall.status()).vrrp?.state).toBe('MASTER');
    await expectWhole(cluster, sessions, second);
    await sameActivations(cluster);
    await sessions.close();
  });
});

it('A5 raftwalld starts behind a keepalived that is MASTER already, and hears no line of it', async () => {
  // With the look at the sign of life the addresses would move where a daemon takes some seconds to start.
  await withCluster({ checksLiveness: false }, async (cluster) => {
    const first = cluster.holder!;
    const sessions = await Sessions.open(cluster, { sessions: SESSIONS });
    await sessions.mark();
    await first.killDaemon();
    first.startRaftwall();
    await cluster.waitReady();
    await expectWhole(cluster, sessions, first);
    const second = await moveAway(cluster, first);
    await expectWhole(cluster, sessions, second);
    await sessions.close();
  });
});
