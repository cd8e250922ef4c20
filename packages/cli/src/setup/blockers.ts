// The problems that keep a node from becoming ready until an operator acts.
import type { HealthProblem, NodeStatus } from '@raftwall/admin-api/client';

const refusalCodes = [
  'cluster-name-mismatch',
  'member-certificate-untrusted',
  'member-refused',
  'node-cloned',
];

/** A refused handshake, while this node has no quorum. */
export function refusalIn({ quorum, health }: NodeStatus): HealthProblem | undefined {
  return quorum ? undefined : health.problems.find(({ code }) => refusalCodes.includes(code));
}

/** For a node that is not ready. */
export function blockerIn(status: NodeStatus): HealthProblem | undefined {
  const own = status.health.problems.filter(({ member }) => member === status.node);
  return refusalIn(status) ?? own.find(({ code }) => code === 'settings-not-applied');
}
