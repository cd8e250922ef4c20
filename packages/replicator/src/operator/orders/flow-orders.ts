import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { WriteResult } from '../../replication/data-thread/messages/peer-message.ts';
import { Reason } from '../../replication/data-thread/planner/plan-facts.ts';
import type { TargetFirewall, TargetGroup } from './order-target.ts';

/** Whether this kernel decides about the group's flows. With a quorum, a standby that forwards leaves that to the active node. */
export function isInCharge({ applier, activity, parts }: TargetGroup): boolean {
  if (applier.mode === 'active' || activity.mastering) return true;
  return !parts.consensus.status().quorum && parts.isForwarding();
}

/**
 * Changes one page of flows in the kernel. That sends no events for the node's own writes, so capture is informed here.
 *
 * @param mark Without one, the flows are deleted.
 * @returns a result or a negative errno for each
 */
export async function writeOrder(
  firewall: TargetFirewall,
  flows: readonly FlowFields[],
  mark?: number,
): Promise<Int32Array> {
  if (mark !== undefined) {
    for (const flow of flows) {
      flow.mark = mark;
      flow.attributes = FlowAttribute.mark;
    }
  }
  const reason = mark === undefined ? Reason.delete : Reason.mark;
  const results = await firewall.context.kernel.order(reason, flows);
  const groups = firewall.groups.filter(isInCharge);
  for (const [at, flow] of flows.entries()) {
    const group = firewall.groupOfFlow(flow);
    if (group === undefined || !groups.includes(group)) continue;
    const { capture, domain, revoked } = group.parts;
    if (reason === Reason.mark) {
      if (results[at] === WriteResult.taken) capture.marked(flow);
    } else if (results[at]! >= 0) {
      // A flow that the kernel lacks has ended too.
      capture.deleted(flow);
      if (domain.contains(flow)) revoked.add(flow);
    }
  }
  // Many pages share a commit. The order's last step commits the rest at once.
  for (const { parts } of groups) parts.capture.flushEvents();
  return results;
}
