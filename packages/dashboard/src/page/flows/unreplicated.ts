import type { Explanation, FlowExplanation, FlowView } from '@raftwall/admin-api/client';

/** The most that the API explains in one request. It puts forwarded flows that are not replicated first. */
export const EXPLAINED_MAX = 250;

/** With these the flow is in the replicated table, although it may not survive. */
const REASONS_OF_REPLICATED: ReadonlySet<FlowExplanation['reason']> = new Set([
  null,
  'vip-missing',
  'timeout-policy',
  'no-standby',
  'not-on-standby',
  'closed',
  'firewalls-differ',
  'path-failed',
  'path-untested',
  'at-risk',
]);

/** The flows of the active kernel that are not replicated, without those that are listed already. */
export function unreplicatedFlows({ flows }: Explanation, listed: readonly FlowView[]): FlowView[] {
  const keys = new Set(listed.map(({ key }) => key));
  return flows
    .filter(({ flow, reason }) => !REASONS_OF_REPLICATED.has(reason) && !keys.has(flow.key))
    .map(({ flow }) => flow);
}
