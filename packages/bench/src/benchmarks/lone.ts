import { statSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '@raftwall/lab';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { repliedFlows } from '../load/flow-set.ts';
import { secondsOf } from '../load/stopwatch.ts';

const tableFlows = 100_000;
const secondsMax = 600;

export const lone: Benchmark = {
  name: 'lone',
  title: 'A lone firewall',
  method: `The standby of a pair is off. The MASTER holds 100,000 flows, and gets 500 new ones a second. A run lasts from one save of its flows to the next.
The writes are those of the block device. After the last run it loses power and boots.`,
  rows: [
    { key: 'disk', title: 'disk writes, GB a day', isMean: true },
    { key: 'interval', title: 'time between two saves, s' },
    { key: 'cpu', title: 'CPU, % of a core', isMean: true },
    { key: 'missing', title: 'of the 100,000, missing after the boot', isTotal: true },
  ],
  sides: ['raftwall'],
  optionalSides: ['release'],
  settings: ['flows', 'rate'],
  flows: 2 * tableFlows,
  measure: (side, options) =>
    Lab.use(side, { ...options, needsDisks: true, cluster: { firewalls: 2 } }, (lab) =>
      measure(lab, options),
    ),
};

async function measure(lab: Lab, options: Options): Promise<Sample[]> {
  const { runs, flows = tableFlows, rate = 500 } = options;
  const { active } = lab;
  const table = await fill(lab, flows);
  await lab.standbys[0]!.powerLoss();
  // The flows stay open, because each of the load's deletes would count as an operator's.
  const load = { flowsPerSecond: rate, flows: rate * secondsMax, isClosing: false };
  lab.traffic.create(load).catch(() => undefined);

  const file = join(active.dataDirectory, 'saved-flows');
  await nextSave(file);
  const samples: Sample[] = [];
  while (samples.length < runs) {
    const observed = await lab.observe('lone', () => secondsOf(() => nextSave(file)));
    const { value: interval, activeUs, gigabytesPerDay } = observed;
    samples.push({ disk: gigabytesPerDay, interval, cpu: activeUs / interval / 10_000 });
  }

  await lab.traffic.end();
  await active.powerLoss();
  await active.powerOn();
  active.startRaftwall();
  await waitFor('the node is up', () => active.raftwall.status());
  samples[0]!['missing'] = table.missingIn(await repliedFlows(namespaceOf(active)));
  return samples;
}

async function nextSave(file: string): Promise<void> {
  const savedAtMs = (): number | undefined => statSync(file, { throwIfNoEntry: false })?.mtimeMs;
  const before = savedAtMs();
  await waitFor('the flows are saved', () => savedAtMs() !== before || null, {
    timeoutMs: 1_000 * secondsMax,
    intervalMs: 100,
  });
}
