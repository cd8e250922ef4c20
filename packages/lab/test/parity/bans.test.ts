import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Random } from '../../../raft-ts/src/testing/random.ts';
import { type Cluster, plan, waitFor } from '../../src/index.ts';
import { boot } from '../restore/blackout.ts';
import { LineProcess } from '../support/line-process.ts';
import { withMachines } from '../support/with-cluster.ts';
import { banSets, type Client, drawClient, loadRules, ports } from './drawn-bans.ts';
import { drawFault, move, type Stage } from './drawn-faults.ts';
import { clusterSeeds, SEEDS_PER_CLUSTER } from './seeds.ts';
import { addVips } from './zones.ts';

// An operator bans the same clients on a plain firewall and on a cluster, and deletes their connections. Only the cluster has faults.
// Each seed is a client, and the clients of a round share a fault.

const ROUNDS = 3;
/** TCP backs off while it is blocked, so each check has connections of its own. */
const CHECKS = ['after the fault', 'after the repair', 'after the next move'];
/** `old` ones are committed. `recent` ones open just before the situation, `young` ones just before the ban, and `new` ones at a check. */
const AGES = ['old', 'recent', 'young', 'new'];
const COMMITTED_MS = 2_000;
const ANSWER_MS = 300;
/** No idle UDP flow expires within its round. */
const sysctls = { 'net.netfilter.nf_conntrack_udp_timeout': 120 };

function drawSite(seed: number) {
  const random = new Random(-seed);
  const firewalls = random.pick([2, 2, 3]);
  const modes = random.pick([['async'], Object.keys(ports)]);
  const drawn = Array.from({ length: SEEDS_PER_CLUSTER }, (_, at) =>
    drawClient(seed + at, at, modes),
  );
  const rounds = Array.from({ length: ROUNDS }, (_, round) => ({
    ...drawFault(Math.floor(seed / SEEDS_PER_CLUSTER) * ROUNDS + round),
    clients: [
      drawClient(seed + round, SEEDS_PER_CLUSTER + round, ['async'], true),
      ...drawn.filter((_, at) => at % ROUNDS === round),
    ],
  }));
  return { firewalls, modes, rounds, clients: rounds.flatMap((it) => it.clients) };
}

function connectionsOf(clients: Client[], age: string, checks = CHECKS) {
  return clients.flatMap(({ title, ends, isProtected }) =>
    checks.flatMap((check) =>
      ['TCP', 'UDP'].map((protocol) => ({
        ...ends,
        name: `${title}: ${age} ${protocol} for use ${check}`,
        udpBytes: protocol === 'UDP' ? 1 : 0,
        mayBeLost: age !== 'new' && !(age === 'old' && isProtected),
      })),
    ),
  );
}

async function build(site: Cluster, clients: Client[]) {
  await Promise.all(site.firewalls.map((it) => loadRules(it, clients)));
  await site.hosts.a.ip(clients.map((it) => it.addressLine));
  const places = [plan.hostB, plan.hostB6].flatMap((server) =>
    Object.values(ports).map((port) => ({ server, port })),
  );
  await new LineProcess(site.hosts.b, 'probes', []).ask(JSON.stringify(['serve', places]));
  const probes = new LineProcess(site.hosts.a, 'probes', []);
  return (command: 'hold' | 'knock', connections: object[]): Promise<string[]> =>
    probes.ask(JSON.stringify([command, connections]));
}

async function stageOf(cluster: Cluster, clients: Client[]): Promise<Stage> {
  const master = await waitFor('one firewall has the VIPs', () => {
    const holders = cluster.powered.filter((it) => it.holdsVirtualAddress);
    return holders.length === 1 ? holders[0] : null;
  });
  return {
    cluster,
    master,
    standbys: cluster.powered.filter((it) => it !== master),
    boot: (firewall) => boot(firewall, () => loadRules(firewall, clients)),
  };
}

/** @returns the connections that pass only the cluster, also those of earlier checks */
async function check({ onPlain, onCluster }, { title, clients }, when: string): Promise<string[]> {
  const connections = AGES.flatMap((age) => connectionsOf(clients, age, [when]));
  const knock = () => Promise.all([onPlain, onCluster].map((on) => on('knock', connections)));
  const lost = async () => {
    const [allowed, passed] = await sleep(ANSWER_MS).then(knock);
    expect(allowed).toContain(connections[0].name);
    const needed = connections.filter((it) => !it.mayBeLost).map((it) => it.name);
    return needed.filter((it) => allowed.includes(it) && !passed.includes(it));
  };
  await knock();
  // A cluster that forwards nothing would prove nothing.
  await expect.poll(lost, { message: `${title}: lost ${when}`, timeout: 15_000 }).toEqual([]);
  const [allowed, passed] = await sleep(ANSWER_MS).then(knock);
  return passed.filter((it) => !allowed.includes(it));
}

async function compare({ rounds, clients }, plain: Cluster, cluster: Cluster): Promise<void> {
  const [reference] = plain.firewalls;
  await addVips(reference);
  const [onPlain, onCluster] = await Promise.all([plain, cluster].map((it) => build(it, clients)));
  const stage = () => stageOf(cluster, clients);
  const open = async (some: Client[], age: string) => {
    for (const on of [onPlain, onCluster])
      expect(await on('hold', connectionsOf(some, age)), 'did not open').toEqual([]);
  };
  // A leak does not end the run, so that the timeline shows all.
  const leaked = new Set<string>();
  await cluster.start();
  for (const round of rounds) {
    const checkNow = async (when: string) => {
      cluster.timeline.note(`${(await stage()).master.id} is checked ${when}`);
      for (const name of await check({ onPlain, onCluster }, round, when)) {
        if (!leaked.has(name)) cluster.timeline.note(`passes: ${name}`, 'bad');
        leaked.add(name);
      }
    };
    await open(round.clients, 'old');
    await Promise.all([sleep(COMMITTED_MS), cluster.waitReady()]);
    await open(round.clients, 'recent');
    cluster.timeline.note(round.title, 'fault');
    const before = await stage();
    await round.begin?.(before);
    for (const client of round.clients) {
      await stage();
      await open([client], 'young');
      const { master } = await stage();
      await Promise.all([client.cutOff(reference, false), client.cutOff(master, true)]);
    }
    await round.strike(await stage());
    await checkNow(CHECKS[0]);

    await round.end?.(before);
    await Promise.all(cluster.firewalls.filter((it) => !it.powered).map(before.boot));
    await cluster.waitActive();
    await cluster.waitReady();
    await checkNow(CHECKS[1]);

    await move(await stage());
    await checkNow(CHECKS[2]);
  }
  expect(leaked.size, 'connections that only the plain firewall blocks').toBe(0);
}

for (const seed of clusterSeeds) {
  const site = drawSite(seed);
  const { firewalls, modes } = site;
  const rules = modes.map((mode) => ({
    match: { ports: [ports[mode]] },
    mode,
    ...(mode === 'delayed' && { afterMs: 1_000 }),
  }));
  const options = { firewalls, sysctls, sections: { sets: banSets }, replicationModes: { rules } };
  it(`seeds from ${seed}: bans and deletes hold on ${firewalls} firewalls`, () =>
    withMachines({ firewalls: 1, replication: false, sysctls }, (plain) =>
      withMachines({ ...options, rules: { ipv6: true } }, (cluster) =>
        compare(site, plain, cluster),
      ),
    ));
}
