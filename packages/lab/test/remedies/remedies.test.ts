import { describe, expect } from 'vitest';
import { sharedCluster } from '../support/with-cluster.ts';
import { remedyCases } from './cases.ts';
import { Operators } from './operators.ts';

let site: Operators;
const test = sharedCluster({}, (cluster) => {
  site = new Operators(cluster);
  return site.start();
});

describe.each(Object.entries(remedyCases))('%s:', (_subject, cases) => {
  for (const { name, cause, remedy, apply } of cases) {
    test(name, async () => {
      const printed = await cause(site);
      expect(printed).toMatch(remedy);
      await apply(site, ...remedy.exec(printed)!.slice(1));
      await site.expectHealthy();
    });
  }
});

test('after all remedies, the sessions survive the loss of the MASTER', async (cluster) => {
  const master = cluster.holder!;
  await master.powerLoss();
  await cluster.waitTakeover(master);
  await site.traffic.assertSurvival();
  await site.traffic.close();
});
