import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { dropPackets } from '../../src/faults/dropped-packets.ts';
import { type Cluster, type Firewall, firewallAddresses } from '../../src/index.ts';
import { crash, Sessions } from '../support/sessions.ts';
import { withCluster } from '../support/with-cluster.ts';

/** Each breaks fw1's member link, and returns its repair. */
const faults = {
  'loses carrier': async ({ topology }) => {
    await topology.setLink(1, 'members', 'down');
    return () => topology.setLink(1, 'members', 'up');
  },
  'drops silently': ({ holder }) =>
    dropPackets(holder.namespace, ['PREROUTING -i eth2', 'OUTPUT -o eth2']),
  'works one way': ({ holder }) => dropPackets(holder.namespace, ['PREROUTING -i eth2']),
  'has a wrong MTU': async ({ topology }) => {
    await topology.setMtu(1, 'members', 1_000);
    return () => topology.setMtu(1, 'members', 1_500);
  },
};

/** As the manual says: each firewall gets its own address, and a reload. */
function addSpare({ directory, index, raftwall }) {
  const file = join(directory, 'run/raftwall.yaml');
  const config = parse(readFileSync(file, 'utf8'));
  config.cluster.members[index - 1].backupAddresses = [firewallAddresses(index).left];
  writeFileSync(file, stringify(config));
  raftwall.signal('SIGHUP');
}

/** Waits until its links to both peers have these states. */
async function expectLinks({ id, raftwall }: Firewall, states: string): Promise<void> {
  const read = async () =>
    (await raftwall.status()).members
      .filter((member) => member.id !== id)
      .map(({ links }) => links?.map((it) => it.state).join());
  await expect.poll(read, { interval: 200 }).toEqual([states, states]);
}

async function roles(
  cluster: Cluster,
): Promise<{ term: number; leader: string | null; epoch: number }[]> {
  const statuses = [...(await cluster.statuses()).values()];
  return statuses.map(({ term, leader, epoch }) => ({ term, leader, epoch }));
}

/** Also waits until the active node has taken the leadership, which raises the term. */
async function addSpares(cluster: Cluster): Promise<void> {
  cluster.firewalls.forEach(addSpare);
  for (const firewall of cluster.firewalls) await expectLinks(firewall, 'in-use,spare');
  await expect
    .poll(async () => (await roles(cluster)).map(({ leader }) => leader))
    .toEqual(['fw1', 'fw1', 'fw1']);
}

it.each(Object.keys(faults))(
  'a member link that %s under 1,000 connections a second changes neither term nor MASTER, and a later crash loses no session',
  (name) =>
    withCluster(
      { tls: true },
      async (cluster) => {
        const [fw1, fw2] = cluster.firewalls;
        const problems = async () =>
          (await fw2.raftwall.status()).health.problems.map((it) => it.code);
        await addSpares(cluster);
        const before = await roles(cluster);
        const traffic = await cluster.openSessions({ sessions: 20 });
        const arrivals = await cluster.keepOpening({ perSecond: 5 });

        const repair = await faults[name](cluster);
        await expectLinks(fw1, 'down,in-use');
        await expect.poll(problems).toContain('member-link-down');
        await repair();
        await expectLinks(fw1, 'spare,in-use');
        await traffic.openIdle(1_000, 15_000);
        await expectLinks(fw1, 'in-use,spare');
        await expect.poll(problems).not.toContain('member-link-down');
        await faults[name](cluster);
        await sleep(3_000);
        await traffic.stopOpening();
        await sleep(200);
        expect([await roles(cluster), cluster.holder.id]).toEqual([before, 'fw1']);

        const crashedAtMs = Date.now();
        await fw1.powerLoss();
        const offAtMs = Date.now();
        await cluster.waitActive();
        const { established, dead } = await traffic.probe();
        expect(dead).toBe(0);
        expect(established).toBeGreaterThan(5_000);
        const isLast = ({ establishedAtMs: atMs }) => atMs >= crashedAtMs && atMs <= offAtMs;
        expect((await arrivals.settle()).dead.filter((it) => !isLast(it))).toEqual([]);
      },
      async ({ firewalls }) => {
        // Otherwise the switch passes packets of any size.
        for (const { namespace } of firewalls) await namespace.ip(['link set eth2 gso_max_segs 1']);
      },
    ),
);

it('the loss of all first links at once changes neither term nor MASTER, and a later crash loses no session', () =>
  withCluster({ tls: true }, async (cluster) => {
    const { firewalls, topology } = cluster;
    await addSpares(cluster);
    const before = await roles(cluster);
    await Promise.all(firewalls.map(({ index }) => topology.setLink(index, 'members', 'down')));
    const [sessions] = await Promise.all([Sessions.open(cluster, { sessions: 30 }), sleep(6_000)]);
    for (const firewall of firewalls) await expectLinks(firewall, 'down,in-use');
    expect(await roles(cluster)).toEqual(before);
    expect(cluster.holder?.id).toBe('fw1');

    await crash(cluster, cluster.holder!, sessions);
    await sessions.expectAllSurvive();
    await cluster.waitActive();
    await sessions.close();
  }));
