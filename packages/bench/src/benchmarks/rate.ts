import { setTimeout as sleep } from 'node:timers/promises';
import { type Benchmark, isRaftwall, type Options, type Sample, type Side } from '../benchmark.ts';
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
  method: `Every side is a pair. A process creates flows through ctnetlink: half TCP and half UDP, half with NAT, each open for a second. After a warm-up, it runs in steps of at least ${stepSeconds} s.
A step counts with the rate that the load reached, if a dump of the standby ${graceMs} ms later has every open flow.
The rate rises until the cores are full or flows are missing. The daemons can slow this load down, unlike that of the next section. The load takes its share of the cores, which narrows the ratio.`,
  rows: [{ key: 'warm', title: 'sustained, flows/s' }],
  sides: ['raftwall', 'conntrackd', 'cache'],
  optionalSides: ['gather', 'release'],
  settings: ['rate', 'seconds'],
  runs: 3,
  flows: 200_000,
  measure: (side, options) =>
    Lab.use(side, { ...options, cluster: { firewalls: 2 } }, (lab) => measure(lab, side, options)),
};

async function measure(lab: Lab, side: Side, options: Options): Promise<Sample> {
  const { seconds = stepSeconds } = options;
  if (isRaftwall(side)) await churn(lab, 10_000, 4);
  if (options.rate !== undefined) return { warm: kept(await step(lab, options.rate, seconds)) };
  // The first offer is best a little too high: then one step is enough.
  const search = new RateSearch(side === 'cache' ? 45_000 : 30_000);
  while (!search.isDone) search.add(await step(lab, search.offer, seconds));
  if (search.best === 0) throw new Error('Flows were missing in every step.');
  return { warm: search.best };
}

function kept({ reached, missing }: RateStep): number {
  return missing === 0 ? reached : 0;
}

async function step(lab: Lab, offer: number, seconds: number): Promise<RateStep> {
  await drain(lab);
  const { value: reached } = await lab.observe('rate', () => churn(lab, offer, seconds));
  await sleep(graceMs);
  const standbys = await lab.replicated();
  const expected = await repliedFlows(namespaceOf(lab.active));
  const missing = Math.max(...standbys.map((found) => expected.missingIn(found)));
  console.error(`  ${figure(reached)} of ${figure(offer)} flows/s, ${missing} missing`);
  lab.assertNoFailover();
  return { reached, missing };
}
