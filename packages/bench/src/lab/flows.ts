import { setTimeout as sleep } from 'node:timers/promises';
import { type StatusView, waitFor } from '@raftwall/lab';
import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { type Lab, namespaceOf } from './lab.ts';

const fillFlowsPerSecond = 30_000;
/** Longer than a deferred delete. */
const drainMsMax = 3_000;

/** Creates short flows. The last ones stay open until {@link drain}. @returns the rate that was reached */
export async function churn(lab: Lab, flowsPerSecond: number, seconds: number): Promise<number> {
  const flows = flowsPerSecond * seconds;
  const result = await lab.traffic.create({ flowsPerSecond, flows, isClosing: true });
  if (result.refused > 0) console.error(`  The kernel refused ${result.refused} changes.`);
  return result.achievedPerSecond;
}

/** Closes the open flows, and waits for their deletes. @returns the flows left on the worst standby */
export async function drain(lab: Lab): Promise<number> {
  await lab.traffic.finish();
  const deadlineMs = performance.now() + drainMsMax;
  for (;;) {
    await sleep(200);
    const left = Math.max(...(await lab.replicated()).map(({ size }) => size));
    if (left === 0 || performance.now() > deadlineMs) return left;
  }
}

/** Creates flows that stay open, until there are so many. @returns the flows, when every standby has them */
export async function fill(
  lab: Lab,
  flows: number,
  flowsPerSecond = fillFlowsPerSecond,
): Promise<FlowSet> {
  const read = (): Promise<FlowSet> => repliedFlows(namespaceOf(lab.active));
  const lacking = flows - (await read()).size;
  await lab.traffic.create({
    flowsPerSecond,
    flows: lacking,
    isClosing: false,
  });
  const expected = await read();
  if (expected.size !== flows)
    throw new Error(`The active kernel has ${expected.size} of ${flows} flows.`);
  await waitFor(
    'the standbys have all flows',
    async () => (await lab.replicated()).every((it) => expected.missingIn(it) === 0) || null,
    { timeoutMs: 120_000, intervalMs: 500 },
  );
  return expected;
}

/** Flows in the mode `sync` whose reply has passed before they were safe, since startup. */
export function unprotectedFlows({ sync }: StatusView): number {
  return Object.values(sync!.unprotected).reduce((sum, flows) => sum + flows, 0);
}
