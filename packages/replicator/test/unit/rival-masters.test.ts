import { expect, it } from 'vitest';
import { FakeCluster } from '../support/fake-cluster.ts';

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
