import {
  type Benchmark,
  isRaftwall,
  type Options,
  type Row,
  type Sample,
  type Side,
} from '../benchmark.ts';
import { churn, drain } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { eventsPerFlow } from '../load/flow-plan.ts';
import { probeLatency } from '../load/flow-traffic.ts';
import { figure } from '../report/page.ts';

const rates = [5_000, 10_000, 20_000];
const delayRate = 5_000;
const probeSeconds = 3;
const goal = { ratioMax: 0.5 };

export const cpu: Benchmark = {
  name: 'cpu',
  title: 'CPU and replication delay',
  method: `A process creates flows in the active kernel through ctnetlink: half TCP and half UDP, half with NAT, each open for a second, with ${eventsPerFlow} events
on average. CPU is the daemon's user and system time until the last delete has arrived. Each rate runs for 10 s after a warm-up, and for 3 s with
the other sides. That includes a resync of the active node, but usually not the checkpoint and the standbys' resync, which come every 30 s and cost more with a large table.
The delay is from a create in the active kernel to its event in a standby's kernel.`,
  rows: [
    ...rates.flatMap((rate): Row[] => [
      { key: `active@${rate}`, title: `${figure(rate)} flows/s: active node, µs per flow`, goal },
      { key: `standby@${rate}`, title: `${figure(rate)} flows/s: standby, µs per flow`, goal },
    ]),
    { key: 'reached@20000', title: 'flows/s reached, of 20,000' },
    { key: 'delayP50', title: 'delay at 5,000 flows/s, p50, ms', goal: { max: 1 } },
    { key: 'delayP99', title: 'delay at 5,000 flows/s, p99, ms', goal: { max: 5 } },
  ],
  sides: ['raftwall', 'conntrackd', 'cache', 'relay'],
  settings: ['rate', 'seconds', 'warm-up'],
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, side, options)),
};

async function measure(lab: Lab, side: Side, options: Options): Promise<Sample> {
  const chosen = options.rate === undefined ? rates : [options.rate];
  // conntrackd has no periodic work and compiles nothing.
  const seconds = options.seconds ?? (isRaftwall(side) ? 10 : 3);
  if (isRaftwall(side) || side === 'relay') await churn(lab, 10_000, options['warm-up'] ?? 5);
  await drain(lab);
  const sample = side !== 'cache' && chosen.includes(delayRate) ? await measureDelay(lab) : {};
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

/** Has its own load, because the probes wake the daemons and would add to their CPU. */
async function measureDelay(lab: Lab): Promise<Sample> {
  const paths = { active: namespaceOf(lab.active), standby: namespaceOf(lab.standbys[0]!) };
  const [{ p50Ms, p99Ms }] = await Promise.all([
    probeLatency(paths, 1000 * probeSeconds),
    churn(lab, delayRate, probeSeconds + 1),
  ]);
  await drain(lab);
  return { delayP50: p50Ms, delayP99: p99Ms };
}
