import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type Cluster, plan } from '../../src/index.ts';
import { DROP_INVALID_INPUT } from '../../src/ruleset.ts';
import { withMachines } from '../support/with-cluster.ts';
import { instance, KEEPALIVED } from './conntrackd-pair.ts';
import { Machine, vipChanges } from './machine.ts';

const DELAY_MS = 20_000;
/** Only the default route leads there. */
const SERVER = '198.51.100.7';

const addDefaultRoute = ({ namespace }: Machine) =>
  namespace.ip([`route add default via ${plan.hostB}`]);

const expectMaster = (cluster: Cluster, id: string, timeout = 15_000) =>
  expect.poll(() => cluster.holder?.id, { timeout }).toBe(id);

/** fw1 has the priority 150 and the VIPs, and fw2 has 100. @returns fw2 */
async function setUp(cluster: Cluster): Promise<Machine> {
  const [fw1, fw2] = [new Machine(cluster, 1), new Machine(cluster, 2)];
  await cluster.topology.hostB.ip([`address add ${SERVER}/32 dev lo`]);
  for (const it of [fw1, fw2]) {
    const lines = `state BACKUP\npriority ${it === fw1 ? 150 : 100}\npreempt_delay ${DELAY_MS / 1000}`;
    it.write(KEEPALIVED, instance(0, lines) + instance(1, lines));
    await addDefaultRoute(it);
  }
  const note = 'a failback waits 20 s';
  expect(await fw1.raftwall('init', '--name', 'edge', ...fw1.own)).toContain(note);
  await expectMaster(cluster, 'fw1');
  expect(await fw2.raftwall('join', await fw1.token(), ...fw2.own)).toContain(note);
  await fw1.waitForVoters(['fw1', 'fw2']);
  return fw2;
}

async function crash(cluster: Cluster): Promise<void> {
  await sleep(2_000);
  await cluster.firewall('fw1').powerLoss();
  await expectMaster(cluster, 'fw2');
}

/** Starts fw1 again, without its default route. */
async function boot(cluster: Cluster): Promise<Machine> {
  const firewall = cluster.firewall('fw1');
  await cluster.topology.removeFirewall(1, firewall.namespace);
  await firewall.boot();
  const fw1 = new Machine(cluster, 1);
  for (const name of ['run/keepalived.pid', 'run/vrrp.pid', 'var/lib/raftwall/keepalived/ready']) {
    rmSync(fw1.path(name));
  }
  await fw1.systemctl('start', 'raftwalld');
  await expect.poll(() => fw1.status(), { timeout: 30_000 }).toBeDefined();
  await fw1.systemctl('start', 'keepalived');
  return fw1;
}

it('R1 a failback waits for preempt_delay, so a late default route causes no outage', () =>
  withMachines({ firewalls: 2, rules: { extra: [DROP_INVALID_INPUT] } }, async (cluster) => {
    await setUp(cluster);
    const traffic = await cluster.openSessions({ sessions: 20, host: SERVER });
    await crash(cluster);
    await traffic.assertSurvival();
    const targets = [{ host: SERVER, port: plan.arrivalsPort }];
    const arrivals = await cluster.keepOpening({ targets, perSecond: 5 });
    await traffic.mark();
    const fw1 = await boot(cluster);
    const [moves, delay] = [vipChanges(cluster), sleep(DELAY_MS)];
    // Early enough that the check of the routes alone would allow the failback within the delay.
    await sleep(10_000);
    await addDefaultRoute(fw1);
    await delay;
    expect(moves).toEqual([]);
    await expectMaster(cluster, 'fw1', 30_000);
    expect(await arrivals.settle()).toMatchObject({ dead: [], unopened: [] });
    expect((await traffic.report()).longestGapMs).toBeLessThan(2_000);
    await traffic.assertSurvival();
  }));

it('R1 a transfer and a failover do not wait for preempt_delay', () =>
  withMachines({ firewalls: 2 }, async (cluster) => {
    const fw2 = await setUp(cluster);
    const traffic = await cluster.openSessions({ sessions: 20, host: SERVER });
    const transfer = () => fw2.raftwall('transfer', 'fw1');
    const failover = () => cluster.firewall('fw2').powerLoss();
    for (const move of [transfer, failover]) {
      await crash(cluster);
      const fw1 = await boot(cluster);
      const bootedAtMs = performance.now();
      await addDefaultRoute(fw1);
      await sleep(DELAY_MS / 2);
      expect(cluster.holder?.id).toBe('fw2');
      await move();
      await expectMaster(cluster, 'fw1');
      expect(performance.now() - bootedAtMs).toBeLessThan(DELAY_MS);
      await traffic.assertSurvival();
    }
  }));
