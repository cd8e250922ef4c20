import type { VrrpMode } from '../../src/base/options.ts';
import { FakeCluster } from './fake-cluster.ts';
import { flowOf } from './flows.ts';

/** Three members in that mode, fw1 leads, nobody is MASTER. */
export async function clusterIn(vrrpMode: VrrpMode): Promise<FakeCluster> {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  for (const node of cluster.nodes) await node.start({ vrrpMode });
  await cluster.clock.advance(500);
  return cluster;
}

/** What their track files say, in order of the nodes. */
export const files = (cluster: FakeCluster): number[] =>
  cluster.nodes.map(({ trackFile }) => trackFile);

/** fw1 leads in `strict`, is active and has flow 1; the others are ready. */
export async function strictAndActive(): Promise<FakeCluster> {
  const cluster = await clusterIn('strict');
  for (const node of cluster.nodes) node.quorumAge = 10;
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(500);
  cluster.node('fw1').kernel.born(flowOf({ sport: 1 }));
  return cluster;
}
