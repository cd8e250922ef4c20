import type { Consensus, ConsensusMember } from '../../base/ports.ts';

/** A member that this node cannot reach may still answer through the leader, or be about to reconnect. */
const graceMs = 1_500;

/** Whether an answer may still come from a member that has not answered within `waitedMs`. */
export function isAnswerAwaited(
  consensus: Consensus,
  missing: readonly string[],
  waitedMs: number,
): boolean {
  if (waitedMs < graceMs) return missing.length > 0;
  // A leader calls a member unreachable that is only busy for a moment. Its connection outlasts that.
  const isThere = ({ reachable, connected }: ConsensusMember): boolean => reachable || connected;
  return consensus.status().members.some((it) => missing.includes(it.id) && isThere(it));
}
