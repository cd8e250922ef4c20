import { expect, it } from 'vitest';
import { matrixFaults } from '../../sim/faults.ts';
import { FakeCluster } from '../support/fake-cluster.ts';
import { onQuietSite } from '../support/simulated-site.ts';

it('V11 of two standbys that become MASTER together, the fenced one keeps its rank while VRRP decides', async () => {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  cluster.takesDirect = true;
  for (const node of cluster.nodes) await node.start();
  const [fw1, ...rivals] = cluster.nodes;
  const values = () => rivals.map(({ trackFile }) => trackFile).sort();
  fw1.setVrrp('MASTER');
  await cluster.clock.advance(3_000);
  fw1.setVrrp('BACKUP');
  for (const node of rivals) node.setVrrp('MASTER');
  await cluster.clock.advance(500);
  expect(values()).toEqual([1, 1]);
  await cluster.clock.advance(1_000);
  expect(values()).toEqual([0, 1]);
});

it('after a split brain, the MASTER that has stayed is authoritative again', () =>
  onQuietSite(1, { priorities: { fw1: 118 } }, async (site, invariants) => {
    const { world, clients, firewalls } = site;
    const [fw1] = firewalls;
    invariants.isSingleFault = false;
    await matrixFaults['frozen-machine'](fw1, site, 8_000);
    await world.sleep(5_000);
    clients.openOne();
    await world.sleep(400);
    do clients.openOne();
    while (!clients.all.at(-1).endpoint.isTcp);
    const uncommitted = clients.all.at(-1);
    await world.sleep(50);
    fw1.killDaemon();
    clients.delete(uncommitted, fw1);
    await world.sleep(1_000);
    fw1.startDaemon();
    await world.sleep(3_000);
    expect(uncommitted.entryIn(fw1.conntrack)).toBeUndefined();
  }));
