import { expect, it, vi } from 'vitest';
import { activeCluster } from '../support/fake-cluster.ts';

it('an idle cluster logs nothing', async () => {
  const cluster = await activeCluster();
  await cluster.clock.advance(5_000);
  const logs = cluster.nodes.map(({ replicator }) =>
    vi.spyOn(replicator.dependencies.logger, 'info'),
  );
  await cluster.clock.advance(70_000);
  expect(cluster.node('fw1').counters.reconciles).toBeGreaterThan(1);
  expect(logs.flatMap(({ mock }) => mock.calls)).toEqual([]);
});
