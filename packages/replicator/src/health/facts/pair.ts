import type { Problem } from '../../views/health.ts';
import type { BareStatus } from '../../views/status.ts';
import { problem } from '../registry/problems.ts';

/** The other voter, if `node` is one of exactly two. */
export function partnerOf(
  node: string,
  members: readonly { readonly id: string; readonly role: string }[],
): string | null {
  const voters = members.filter(({ role }) => role !== 'learner').map(({ id }) => id);
  return voters.length === 2 && voters.includes(node) ? voters.find((id) => id !== node)! : null;
}

export function pairAdvice({ node, members }: BareStatus): Problem[] {
  const partner = partnerOf(node, members);
  if (partner === null) return [];
  const text = `${[node, partner].sort().join(' and ')} are a pair without a witness.`;
  return [problem('two-voters', null, text)];
}
