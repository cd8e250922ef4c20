import { setTimeout as sleep } from 'node:timers/promises';
import type { Benchmark, Options, Sample, Side } from '../benchmark.ts';
import { churn, drain } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { repliedFlows } from '../load/flow-set.ts';
import { RateSearch, type RateStep } from '../load/rate-search.ts';
import { figure } from '../report/page.ts';

const stepSeconds = 3;
const graceMs = 200;

export const rate: Benchmark = {
  name: 'rate',
  title: 'Highest rate',
  method: `The same flows, in steps of at least ${stepSeconds} s. A step counts with the rate that the load reached, if a dump of each standby ${graceMs} ms later has every open flow.
The rate rises until the cores are full or flows are missing. Each cold step has new daemons. The load takes its share of the cores, which narrows the ratio.`,
  rows: [
    { key: 'warm', title: 'sustained, flows/s' },
    { key: 'cold', title: 'from a cold start, flows/s' },
  ],
  sides: ['raftwall', 'conntrackd', 'cache', 'relay'],
  settings: ['rate', 'seconds'],
  flows: 200_000,
  measure,
};

async function measure(side: Side, options: Options): Promise<Sample> {
  const { seconds = stepSeconds } = options;
  // The first offer is best a little too high: then one step is enough.
  const cold = new RateSearch(options.rate ?? (side === 'cache' ? 60_000 : 30_000));
  for (;;) {
    const sample = await Lab.use(side, options, async (lab): Promise<Sample | null> => {
      cold.add(await step(lab, 'cold', cold.offer, seconds));
      if (options.rate !== undefined) {
        return { cold: cold.best, warm: kept(await step(lab, 'warm', options.rate, seconds)) };
      }
      if (!cold.isDone) return null;
      const warm = new RateSearch(Math.max(1.5 * cold.best, 10_000));
      while (!warm.isDone) warm.add(await step(lab, 'warm', warm.offer, seconds));
      return { cold: cold.best, warm: warm.best };
    });
    if (sample !== null) return sample;
  }
}

function kept({ reached, missing }: RateStep): number {
  return missing === 0 ? reached : 0;
}

async function step(lab: Lab, label: string, offer: number, seconds: number): Promise<RateStep> {
  await drain(lab);
  const { value: reached } = await lab.observe(`rate-${label}`, () => churn(lab, offer, seconds));
  await sleep(graceMs);
  const standbys = await lab.replicated();
  const expected = await repliedFlows(namespaceOf(lab.active));
  const missing = Math.max(...standbys.map((found) => expected.missingIn(found)));
  console.error(`  ${label}: ${figure(reached)} of ${figure(offer)} flows/s, ${missing} missing`);
  lab.assertNoFailover();
  return { reached, missing };
}
