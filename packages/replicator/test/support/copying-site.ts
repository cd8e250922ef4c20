import { CommandKind } from '../../src/cluster/log/command.ts';
import { FakeCluster } from './fake-cluster.ts';
import { flowOf } from './flows.ts';

/** fw1 is active, and has just proposed a batch. */
export async function site(overrides = {}) {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  cluster.takesDirect = true;
  for (const node of cluster.nodes) await node.start(overrides);
  const { clock } = cluster;
  const [fw1, fw2, fw3] = [cluster.node('fw1'), cluster.node('fw2'), cluster.node('fw3')];
  await clock.advance(500);
  fw1.setVrrp('MASTER');
  await clock.advance(1_000);
  fw1.kernel.born(flowOf({ sport: 1 }));
  await clock.advance(1);
  fw2.kernel.log.length = 0;
  const stall = () => {
    cluster.drops = ({ kind }) => kind === CommandKind.batch;
  };
  const failOver = async () => {
    fw1.losePower();
    fw1.connected = false;
    cluster.drops = () => false;
    cluster.elect('fw2');
    fw2.setVrrp('MASTER');
    await clock.advance(5_000);
  };
  return { cluster, clock, fw1, fw2, fw3, stall, failOver };
}
