import { expect, it } from 'vitest';
import { flowOf } from '../support/flows.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

it('the filter endpoints selects flows to explain, but none to delete', async () => {
  const { clock, fw1, fw2 } = await watchedCluster();
  const outcomeOf = async (request: Promise<unknown>) => {
    const outcome = request.catch((error) => error);
    await clock.advance(3_000);
    return await outcome;
  };
  const flows = [flowOf({ sport: 1 }), flowOf({ sport: 2 })];
  for (const flow of flows) fw1.node.kernel.born(flow);
  const query = { endpoints: '2' };
  expect(await outcomeOf(fw2.admin.explain(query))).toMatchObject({ matched: 1 });
  expect(await outcomeOf(fw1.admin.orderFlows({ query }))).toMatchObject({ code: 'unsupported' });
});
