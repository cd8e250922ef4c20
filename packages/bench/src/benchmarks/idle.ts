import { setTimeout as sleep } from 'node:timers/promises';
import { type Benchmark, isRaftwall, type Options, type Sample, type Side } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab } from '../lab/lab.ts';

const flows = 100_000;
const goal = { max: 1.5 };

export const idle: Benchmark = {
  name: 'idle',
  title: 'Idle CPU',
  method: `CPU of the daemon and the programs that it starts, over 30 s, which include every node's resync. The measurement begins 60 s after startup, and 30 s after the
last flow. Node.js still compiles a little then. The other sides are measured for 3 s. The runs share one cluster.`,
  rows: [
    { key: 'emptyActive', title: 'no flows: active node, % of a core', goal },
    { key: 'emptyStandby', title: 'no flows: standby, % of a core', goal },
    { key: 'fullActive', title: '100,000 flows: active node, % of a core', goal },
    { key: 'fullStandby', title: '100,000 flows: standby, % of a core', goal },
  ],
  sides: ['raftwall', 'conntrackd', 'cache', 'relay'],
  settings: ['flows', 'seconds', 'warm-up'],
  flows,
  measure: (side, options) => Lab.use(side, options, (lab) => measure(lab, side, options)),
};

async function measure(lab: Lab, side: Side, options: Options): Promise<Sample[]> {
  const seconds = options.seconds ?? (isRaftwall(side) ? 30 : 3);
  const restMs = 1000 * (isRaftwall(side) ? (options['warm-up'] ?? 60) : 2);
  const samples = Array.from({ length: options.runs }, (): Sample => ({}));
  const measureTable = async (table: string): Promise<void> => {
    for (const sample of samples) {
      const { activeUs, standbyUs } = await lab.observe(`idle-${table}`, () =>
        sleep(1000 * seconds),
      );
      sample[`${table}Active`] = activeUs / seconds / 10_000;
      sample[`${table}Standby`] = standbyUs / seconds / 10_000;
    }
  };
  await sleep(restMs);
  await measureTable('empty');
  await fill(lab, options.flows ?? flows);
  await sleep(restMs / 2);
  await measureTable('full');
  lab.assertNoFailover();
  return samples;
}
