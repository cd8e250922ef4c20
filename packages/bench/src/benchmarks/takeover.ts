import { waitFor } from '@raftwall/lab';
import type { Benchmark, Sample } from '../benchmark.ts';
import { fill } from '../lab/flows.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { repliedFlows } from '../load/flow-set.ts';
import { kernelEntries } from '../load/kernel-capacity.ts';

const tableFlows = 1_000_000;

export const takeover: Benchmark = {
  name: 'takeover',
  title: 'Failover with a million flows',
  method: `The active firewall loses power while no flows change. The wait is from the arrival of the VIPs until the new MASTER's kernel has the flows.
With \`DisableExternalCache\`, conntrackd has nothing to wait for either.`,
  rows: [
    { key: 'wait', title: 'wait for the flows, s' },
    { key: 'lost', title: 'flows lost, all runs', isTotal: true },
  ],
  sides: ['raftwall', 'cache'],
  settings: ['flows'],
  runs: 1,
  flows: tableFlows,
  measure: (side, options) =>
    Lab.use(side, { ...options, needsVips: true }, (lab) =>
      measure(lab, options.flows ?? tableFlows),
    ),
};

async function measure(lab: Lab, flows: number): Promise<Sample> {
  const expected = await fill(lab, flows);
  lab.assertNoFailover();
  const namespace = namespaceOf(await lab.failOver());
  const startMs = performance.now();
  let isFinished = false;
  const isOver = (): boolean => isFinished || kernelEntries(namespace) >= flows;
  const waited = (): number | null => (isOver() ? (performance.now() - startMs) / 1000 : null);
  const [wait] = await Promise.all([
    isOver() ? 0 : waitFor('the kernel has the flows', waited, { intervalMs: 10 }),
    lab.finishFailover().finally(() => {
      isFinished = true;
    }),
  ]);
  return { wait, lost: expected.missingIn(await repliedFlows(namespace)) };
}
