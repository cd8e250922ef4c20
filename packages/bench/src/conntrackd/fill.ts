import { type FlowSet, repliedFlows } from '../load/flow-set.ts';
import { FlowTraffic } from '../load/flow-traffic.ts';
import { worstOf } from './measured-side.ts';
import type { Side } from './side.ts';

const fillTimeoutMs = 60_000;

/** Creates flows that stay open. @returns the flows, when the standbys have them */
export async function fill(side: Side, flows: number, flowsPerSecond: number): Promise<FlowSet> {
  const traffic = new FlowTraffic(side.active.namespace);
  await traffic.create({ flowsPerSecond, flows, isClosing: false }).finally(() => traffic.end());
  const expected = await repliedFlows(side.active.namespace);
  if (expected.size !== flows)
    throw new Error(`the active kernel has ${expected.size} of ${flows} flows`);
  await worstOf(side, (found) => expected.missingIn(found), fillTimeoutMs);
  return expected;
}
