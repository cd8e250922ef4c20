import type { HealthProblem, NodeStatus } from '@raftwall/admin-api/client';
import { sampleStatus } from '../../../admin-api/test/fixtures/fake-node.ts';

/** fw1 of a pair, after fw2 has taken over. */
export function drainedStatus(
  changes: Partial<NodeStatus> = {},
  problems: readonly HealthProblem[] = [],
): NodeStatus {
  const before = sampleStatus();
  const vrrp = { ...before.vrrp!, state: 'BACKUP' } as const;
  const groups = before.groups.map((it) => ({
    ...it,
    active: 'fw2',
    local: { ...it.local!, vrrp },
  }));
  const members = before.members.slice(0, 2);
  return sampleStatus({ active: 'fw2', ready: false, vrrp, groups, members, ...changes }, problems);
}
