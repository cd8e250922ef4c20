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

/** Replaces the cause and the remedy of `no-quorum`. */
export function loneMemberTexts(
  { node, members }: BareStatus,
  connections: readonly Problem[],
): Partial<Problem> {
  const partner = partnerOf(node, members);
  if (partner === null) return {};
  // The partner runs, and may have removed this node.
  if (connections.some(({ code }) => code === 'member-refused'))
    return {
      remedy: `Fix the handshake with ${partner}. Only if ${partner} has lost its data, remove it here with --force first.`,
    };
  return {
    cause: `A pair replicates sessions only while both members run. Traffic goes on, and ${partner} catches up when it returns.`,
    remedy: `Repair ${partner} or its link. If it is lost permanently, run \`raftwall members remove ${partner} --force\` on ${node}.`,
  };
}
