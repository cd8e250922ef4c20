import {
  type Benchmark,
  isRaftwall,
  type Options,
  type Row,
  type Sample,
  type Side,
} from '../benchmark.ts';
import { churn, drain } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';
import { eventsPerFlow } from '../load/flow-plan.ts';
import { figure } from '../report/page.ts';

const rates = [5_000, 10_000, 20_000];

export const cpu: Benchmark = {
  name: 'cpu',
  title: 'CPU for flows that all get rows',
  method: `A process creates flows in the active kernel through ctnetlink: half TCP and half UDP, half with NAT, each open for a second, with ${eventsPerFlow} events
on average. CPU is the daemon's user and system time until the last delete has arrived. Each rate runs for 10 s after a warm-up, and for 3 s with
the other sides.`,
  rows: [
    ...rates.flatMap((rate): Row[] => [
      { key: `active@${rate}`, title: `${figure(rate)} flows/s: active node, µs per flow` },
      { key: `standby@${rate}`, title: `${figure(rate)} flows/s: standby, µs per flow` },
    ]),
    { key: 'reached@20000', title: 'flows/s reached, of 20,000' },
  ],
  sides: ['raftwall', 'conntrackd', 'cache'],
  optionalSides: ['release'],
  settings: ['rate', 'seconds', 'warm-up'],
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, side, options)),
};

async function measure(lab: Lab, side: Side, options: Options): Promise<Sample> {
  const chosen = options.rate === undefined ? rates : [options.rate];
  // conntrackd has no periodic work and compiles nothing.
  const seconds = options.seconds ?? (isRaftwall(side) ? 10 : 3);
  if (isRaftwall(side)) await churn(lab, 10_000, options['warm-up'] ?? 5);
  await drain(lab);
  const sample: Sample = {};
  for (const rate of chosen) {
    const { activeUs, standbyUs } = await lab.observe(`cpu-${rate}`, async () => {
      sample[`reached@${rate}`] = await churn(lab, rate, seconds);
      sample[`left@${rate}`] = await drain(lab);
    });
    sample[`active@${rate}`] = activeUs / (rate * seconds);
    sample[`standby@${rate}`] = standbyUs / (rate * seconds);
  }
  lab.assertNoFailover();
  return sample;
}
