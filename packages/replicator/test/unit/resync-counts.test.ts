import { expect, it } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { sameKey } from '../../src/replication/flows/flow-place.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const flows = [1, 2, 3].map((sport) => flowOf({ sport }));

async function resync({ clock }, node) {
  const result = node.replicator.first.parts.resync.run('test', 'repair');
  await clock.advance(100);
  return await result;
}

it('a standby counts only the flows that its kernel has taken', async () => {
  const cluster = await activeCluster();
  const fw2 = cluster.node('fw2');
  for (const flow of flows) cluster.node('fw1').kernel.born(flow);
  await cluster.clock.advance(1_000);
  for (const flow of flows) fw2.kernel.vanished(flow);
  fw2.kernel.refuses = (_, flow) => (sameKey(flow, flows[0]) ? 22 : 0);
  expect(await resync(cluster, fw2)).toMatchObject({ created: 2 });
  expect(fw2.kernel.count()).toBe(2);
});

it('the active node counts only the flows that the table has capacity for', async () => {
  const cluster = await activeCluster();
  const fw1 = cluster.node('fw1');
  cluster.inject({ kind: CommandKind.limit, flowsMax: 2 });
  for (const flow of flows) fw1.kernel.unobserved(flow);
  expect(await resync(cluster, fw1)).toMatchObject({ created: 2 });
  expect(fw1.table.size).toBe(2);
});
