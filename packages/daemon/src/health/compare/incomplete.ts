import { type NodeStatus, type Problem, problem } from '@raftwall/replicator';

export function incomplete(
  member: string,
  text: string,
  reason: 'unreadable' | 'not-sent' | 'pending',
): Problem {
  const message = `${member} could not be compared in full: ${text.replace(/\.$/, '')}.`;
  return problem('comparison-incomplete', member, message, { reason });
}

/** The firewalls for which the verdict needs a result. A single one has none to be compared with. */
export function firewallsToCompare({ node, members }: NodeStatus): string[] {
  const firewalls = members.filter(
    ({ id, reachable, witness }) => !witness && (reachable || id === node),
  );
  return firewalls.length > 1 ? firewalls.map(({ id }) => id) : [];
}
