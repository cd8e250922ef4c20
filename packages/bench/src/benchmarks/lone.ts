import { statSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '@raftwall/lab';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { repliedFlows } from '../load/flow-set.ts';
import { cpuUsWithChildren } from '../load/process-cpu.ts';

const tableFlows = 100_000;
const saves = 3;
const secondsMax = 600;

export const lone: Benchmark = {
  name: 'lone',
  title: 'A lone firewall',
  method: `The standby of a pair is off. The MASTER holds 100,000 flows, and gets 500 new ones a second. The writes are those of the block device, over
three saves of its flows. Then it loses power and boots.`,
  rows: [
    { key: 'disk', title: 'disk writes, GB a day' },
    { key: 'interval', title: 'time between two saves, s' },
    { key: 'cpu', title: 'CPU, % of a core' },
    { key: 'missing', title: 'of the 100,000, missing after the boot', isTotal: true },
  ],
  sides: ['raftwall'],
  settings: ['flows', 'rate'],
  runs: 1,
  flows: 2 * tableFlows,
  measure: (side, options) =>
    Lab.use(side, { ...options, needsDisks: true, cluster: { firewalls: 2 } }, (lab) =>
      measure(lab, options),
    ),
};

async function measure(lab: Lab, { flows = tableFlows, rate = 500 }: Options): Promise<Sample> {
  const { active } = lab;
  const table = await fill(lab, flows);
  await lab.standbys[0]!.powerLoss();
  // The flows stay open, because each of the load's deletes would count as an operator's.
  const load = { flowsPerSecond: rate, flows: rate * secondsMax, isClosing: false };
  lab.traffic.create(load).catch(() => undefined);

  const file = join(active.dataDirectory, 'saved-flows');
  const read = () => ({
    ms: performance.now(),
    bytes: lab.disks[0]!.bytesWritten,
    us: cpuUsWithChildren(active.raftwall.pid),
  });
  await nextSave(file);
  const start = read();
  for (let count = 0; count < saves; count += 1) await nextSave(file);
  const end = read();
  const ms = end.ms - start.ms;

  await lab.traffic.end();
  await active.powerLoss();
  await active.powerOn();
  active.startRaftwall();
  await waitFor('the node is up', () => active.raftwall.status());
  return {
    disk: ((end.bytes - start.bytes) * 86_400_000) / ms / 1e9,
    interval: ms / saves / 1_000,
    cpu: (end.us - start.us) / ms / 10,
    missing: table.missingIn(await repliedFlows(namespaceOf(active))),
  };
}

async function nextSave(file: string): Promise<void> {
  const savedAtMs = (): number | undefined => statSync(file, { throwIfNoEntry: false })?.mtimeMs;
  const before = savedAtMs();
  await waitFor('the flows are saved', () => savedAtMs() !== before || null, {
    timeoutMs: 1_000 * secondsMax,
    intervalMs: 100,
  });
}
