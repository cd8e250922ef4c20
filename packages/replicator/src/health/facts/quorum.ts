import type { Problem } from '../../views/health.ts';
import type { BareStatus, MemberStatus } from '../../views/status.ts';
import { problem } from '../registry/problems.ts';
import { loneMemberTexts } from './pair.ts';

/** Reports arrive about twice as often. A firewall that has lost power stays connected for longer than VRRP needs to replace it. */
export const silentMsMax = 1_500;

/** Whether a member's reports have stopped. Its connection may not have timed out yet. */
export function isSilent({ lastContactMs }: MemberStatus): boolean {
  return (lastContactMs ?? 0) >= silentMsMax;
}

export function isLost(member: MemberStatus): boolean {
  return !member.reachable || Boolean(member.connectionError) || isSilent(member);
}

/** `No quorum: 1 of 3 voters reachable. fw2: connection refused. fw3: no answer.` */
export function quorumText(members: readonly MemberStatus[]): string {
  const voters = members.filter(({ role }) => role !== 'learner');
  const lost = voters.filter(isLost);
  const reached = voters.length - lost.length;
  const count = `${reached} of ${voters.length} voters`;
  return [
    canElect(members)
      ? `No leader is in contact with this node, although ${count} answer it. An election may be under way.`
      : `No quorum: ${count} reachable.`,
    ...lost.map(({ id, connectionError }) => `${id}: ${connectionError ?? 'no answer'}.`),
  ].join(' ');
}

function canElect(members: readonly MemberStatus[]): boolean {
  const voters = members.filter(({ role }) => role !== 'learner');
  return 2 * voters.filter((it) => !isLost(it)).length > voters.length;
}

export function quorumProblems(status: BareStatus, connections: readonly Problem[]): Problem[] {
  const { quorum, members } = status;
  if (quorum) return [];
  const reason = canElect(members) ? 'election' : 'minority';
  const found = problem('no-quorum', null, quorumText(members), { reason });
  return [{ ...found, ...(members.some(isLost) && loneMemberTexts(status, connections)) }];
}
