import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Random } from '../../../raft-ts/src/testing/random.ts';
import { plan, waitOwners } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { drawPath, special } from './drawn-paths.ts';
import { contentsOf, drawSet } from './drawn-sets.ts';
import { clusterSeeds, SEEDS_PER_CLUSTER } from './seeds.ts';
import { addVips, addZones } from './zones.ts';

// A plain firewall and a cluster get the same rules, commands and traffic. These are the intended differences, as in settings.md and routed-clusters.md:
// 1. A change of a set takes a moment to reach the other firewalls.
// 2. After a reload, the elements that were added at run time come back. So do those that may be bans: the elements from before
//    the replication, until a load has declared them, and those of an ipset with timeouts.
// 3. Each firewall's counters count its own packets.
// 4. A path that raftwall must learn loses its first packets.

const RULES = `flush ruleset
table inet site {
  chain fresh { tcp dport ${plan.arrivalsPort} accept; }
  chain pass { type filter hook forward priority 0; policy drop; ct state vmap { established : accept, related : accept, new : jump fresh }; }
  chain before { type nat hook prerouting priority -100; }
  chain after { type nat hook postrouting priority 100; }
}`;
const sh = ({ namespace }, script) => namespace.exec('sh', ['-ec', script]);

function drawSite(seed) {
  const random = new Random(-seed);
  const kinds = [...Object.keys(special), null];
  const steers = random.integer(0, 7) > 0;
  const layout = {
    steers,
    firewalls: random.pick([2, 3, 3]),
    usesVips: !steers || random.integer(0, 2) === 0,
    isBridged: random.pick([true, false]),
    inside: random.pick([
      ['eth1', 'dmz0'],
      ['dmz0', 'eth1'],
    ]),
    special: kinds[Math.floor(seed / SEEDS_PER_CLUSTER) % kinds.length],
    fault: random.pick(['crash', 'drain']),
  };
  const seeds = Array.from({ length: SEEDS_PER_CLUSTER }, (_, at) => new Random(seed + at));
  const paths = seeds.flatMap((it, at) =>
    [0, 1, 2].map((number) => drawPath(it, layout, at + 1, number)),
  );
  const sets = seeds.map((it, at) => drawSet(it, at + 1));
  const parts = [...paths, ...sets];
  return { seed, random, layout, sets, parts, probes: parts.flatMap((it) => it.probes) };
}

async function build(cluster, { layout, parts, probes }) {
  const hosts = await addZones(cluster, layout);
  const input = [RULES, ...parts.flatMap((it) => it.rules)].join('\n');
  const load = async (firewall) => {
    await firewall.namespace.exec('nft', ['-f', '-'], { input });
    await sh(firewall, parts.map((it) => it.script).join('\n'));
  };
  await Promise.all([
    ...cluster.firewalls.map(load),
    hosts.routeOver(cluster.firewalls),
    hosts.serve(probes),
  ]);
  return hosts;
}

const differences = (plain, found) =>
  Object.keys({ ...plain, ...found }).flatMap((name) =>
    plain[name] === found[name]
      ? []
      : `${name}: [${found[name]}], but on the plain firewall [${plain[name]}]`,
  );

/** A difference does not end the run, so that one run shows all. */
async function expectNone(what, find, withinMs = 0) {
  const untilMs = Date.now() + withinMs;
  let found = await find();
  while (found.length > 0 && Date.now() < untilMs) found = await sleep(300).then(find);
  expect.soft(found, what).toEqual([]);
}

async function compare(site, plain, cluster) {
  const { random, layout, sets, probes } = site;
  const [reference] = plain.firewalls;
  await addVips(reference);
  const sides = await Promise.all([plain, cluster].map((it) => build(it, site)));
  const onBoth = async (act) => differences(...(await Promise.all(sides.map(act))));
  const compareSets = async (when) => {
    const expected = await contentsOf(reference, sets);
    const on = async (it) =>
      differences(expected, await contentsOf(it, sets)).map((text) => `${it.id} ${text}`);
    await expectNone(
      `sets ${when}`,
      async () => (await Promise.all(cluster.powered.map(on))).flat(),
      8_000,
    );
  };
  const change = async (set) => {
    const { script, comesBack = [], mayRunOnAll } = set.next();
    const where =
      mayRunOnAll && random.integer(0, 1) ? cluster.powered : [random.pick(cluster.powered)];
    cluster.timeline.note(`${where.map((it) => it.id)}: ${script}`);
    await Promise.all([
      sh(reference, [script, ...comesBack].join('\n')),
      ...where.map((it) => expect.soft(sh(it, script)).resolves.toBe('')),
    ]);
  };
  const changeSets = async (when) => {
    for (const set of sets) await change(set);
    // Elements that come back by mistake need this long, and a command within this time could be part of a load.
    await sleep(2_000);
    await compareSets(when);
  };

  await cluster.start();
  if (layout.steers)
    await waitOwners(
      cluster,
      layout.special === 'DNAT of any address' ? [cluster.holder] : cluster.firewalls,
    );
  // At first each firewall gets the elements of all. This waits for that.
  await cluster.holder.raftwall.command(['verify']);
  await sh(cluster.holder, sets.map((it) => it.sameAgain).join('\n'));
  await cluster.holder.raftwall.command(['verify']);
  for (const round of [1, 2, 3]) await changeSets(`after round ${round}`);
  const [known, learned] = [false, true].map((is) =>
    probes.filter((it) => Boolean(it.isLearned) === is),
  );
  await expectNone('connections', () => onBoth((it) => it.open(known)));
  await expectNone('connections on learned paths', () => onBoth((it) => it.open(learned)), 8_000);
  await compareSets('after the traffic');
  const problems = async () =>
    (await cluster.holder.raftwall.status()).health.problems.filter(
      (it) => it.severity === 'error',
    );
  await expectNone('errors in status', problems, 10_000);

  await failOver(cluster, layout, sides[1]);
  expect(Object.keys(await sides[0].resume()).length).toBeGreaterThan(3 * SEEDS_PER_CLUSTER);
  await expectNone('sessions after the fault', () => onBoth((it) => it.resume()));
  // The survivor of a pair has no quorum, and must still follow the operator.
  await changeSets('after the fault');
  await expectNone('connections after the fault', () => onBoth((it) => it.open(probes)));
}

async function failOver(cluster, { fault }, hosts) {
  const lost = cluster.holder;
  const rest = cluster.firewalls.filter((it) => it !== lost);
  const arrivals = await cluster.keepOpening();
  const faultAtMs = Date.now();
  if (fault === 'drain') await lost.raftwall.command(['drain']);
  else
    await Promise.all([
      hosts.wires.ip([`link set ${lost.id} down`]),
      lost.powerLoss(),
      hosts.routeOver(rest),
    ]);
  const offAtMs = Date.now();
  await cluster.waitTakeover(lost);
  const { dead } = await arrivals.settle();
  // The mode async may lose a connection that opens just before a crash.
  const mayBeLost = ({ establishedAtMs: at }) =>
    fault === 'crash' && at > faultAtMs - 100 && at <= offAtMs;
  expect.soft(dead.filter((it) => !mayBeLost(it))).toEqual([]);
}

for (const seed of clusterSeeds) {
  const site = drawSite(seed);
  const { firewalls, steers, inside } = site.layout;
  const sections = {
    sets: site.sets.map((it) => it.option),
    steering: steers ? { inside, outside: ['eth0'] } : undefined,
  };
  it(`seeds from ${seed}: a cluster acts as one firewall, ${JSON.stringify(site.layout)}`, () =>
    withMachines({ firewalls: 1, replication: false }, (plain) =>
      withMachines({ firewalls, sections, rules: { ipv6: true } }, (cluster) =>
        compare(site, plain, cluster),
      ),
    ));
}
