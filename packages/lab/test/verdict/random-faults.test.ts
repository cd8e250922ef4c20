import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, it, vi } from 'vitest';
import { bySize, newSeedOr } from '../../../raft-ts/test/size.ts';
import { breakableCluster, type Cluster, plan } from '../../src/index.ts';
import { mulberry32 } from '../../src/soak/schedule.ts';
import { addServers, defaultRoute, policyRouting, remote } from '../reach/gateway-site.ts';
import { isGreen, waitGreen } from '../support/verdict.ts';
import { withCluster } from '../support/with-cluster.ts';
import { breakages } from './breakages.ts';

const firstSeed = Number(process.env.RAFTWALL_VERDICT_SEED ?? newSeedOr(0));
const runs = Number(
  process.env.RAFTWALL_VERDICT_RUNS ?? breakages.length * bySize({ long: 1, nightly: 2 }),
);
const results = [];
vi.setConfig({ maxConcurrency: 3 });

async function run(cluster: Cluster, seed: number, { name, place, inject }) {
  const random = mulberry32(seed);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const { firewalls } = cluster;
  // VRRP prefers fw3, so a fault there cannot hide behind the healthy fw2.
  firewalls[1].keepalived.configure(95);
  await firewalls[1].keepalived.reload();
  await addServers(cluster);
  for (const { namespace } of firewalls) await namespace.ip([defaultRoute, ...policyRouting]);
  const targets = [plan.hostB, remote.plain, remote.bySource].map((host) => ({
    host,
    port: plan.arrivalsPort,
  }));
  const arrivals = await cluster.keepOpening({ targets });
  await waitGreen(cluster);
  const victim = firewalls[place === 'the MASTER' ? 0 : 2];
  cluster.timeline.note(`${name} on ${place}`, 'fault');
  await inject({ cluster, victim, pick, outageMs: 0 });
  await sleep(10_000);

  const all = [...(await cluster.statuses()).values()];
  const green = all.find(isGreen);
  const master = green ? cluster.firewall(green.health.carriers[0]) : cluster.holder;
  const cutMs = Date.now();
  await master?.powerLoss();
  await sleep(700);
  const { established, dead } = await arrivals.settle(green ? 20_000 : 2_500);
  await arrivals.close();
  const lost = dead.filter(({ establishedAtMs }) => establishedAtMs < cutMs - 1_000);
  const codes = new Set(all.flatMap(({ health }) => health.problems.map(({ code }) => code)));
  results.push({ isGreen: Boolean(green), lost: lost.length });
  console.log(
    `seed ${seed}: ${name} on ${place}: ${green ? 'green' : 'not green'} [${[...codes]}], lost ${lost.length} of ${established}`,
  );
  if (green) expect(lost, green.health.summary).toEqual([]);
}

for (let seed = firstSeed; seed < firstSeed + runs; seed += 1) {
  const breakage = breakages[seed % breakages.length];
  it.concurrent(`seed ${seed}, ${breakage.name} on ${breakage.place}: after a green verdict, a power loss costs no session older than a second`, () =>
    withCluster({ ...breakableCluster, tls: true }, (cluster) => run(cluster, seed, breakage)));
}

afterAll(() => {
  if (results.length < breakages.length) return;
  // Neither a verdict that is never green nor faults that never do harm would show anything.
  expect(results.filter((it) => it.isGreen).length).toBeGreaterThan(results.length / 10);
  expect(results.filter((it) => it.lost > 0).length).toBeGreaterThan(results.length / 10);
});
