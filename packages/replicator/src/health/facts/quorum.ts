import { listText } from '../../base/wording.ts';
import type { Problem } from '../../views/health.ts';
import type { BareStatus, MemberStatus } from '../../views/status.ts';
import { problem } from '../registry/problems.ts';
import { partnerOf } from './pair.ts';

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

/** @param repaired Lost members that count as reachable. */
function canElect(members: readonly MemberStatus[], repaired: readonly string[] = []): boolean {
  const voters = members.filter(({ role }) => role !== 'learner');
  return 2 * voters.filter((it) => !isLost(it) || repaired.includes(it.id)).length > voters.length;
}

/** @param hiddenMasters Lost firewalls whose VRRP adverts may still arrive. */
export function quorumProblems(
  status: BareStatus,
  connections: readonly Problem[],
  hiddenMasters: readonly string[],
): Problem[] {
  const { quorum, members } = status;
  if (quorum) return [];
  const text = quorumText(members);
  if (canElect(members)) return [problem('no-quorum', null, text, { reason: 'election' })];
  const remedy =
    refusalRemedy(status, connections) ??
    linkRemedy(members, hiddenMasters) ??
    lostPartnerRemedy(status);
  const found = problem('no-quorum', null, text, { reason: 'minority', remedy });
  const partner = partnerOf(status.node, members);
  if (partner === null) return [found];
  const cause = `A pair replicates sessions only while its members are connected. Traffic goes on, and replication resumes when ${partner} is back.`;
  return [{ ...found, cause }];
}

/** Members that answer are not lost permanently, and may have removed this node. So a forced removal or a recovery would split the cluster. */
function refusalRemedy(
  { node, members }: BareStatus,
  connections: readonly Problem[],
): string | undefined {
  const answering = connections.filter(
    ({ code, reason }) => code !== 'member-unreachable' || reason === 'closed',
  );
  const ids = answering.flatMap(({ member }) => member ?? []);
  if (!canElect(members, ids)) return undefined;
  const codes = [...new Set(answering.map(({ code }) => code))];
  const remedy = `The connection with ${listText(ids)} fails, although raftwalld answers there. Follow the remedy of ${listText(codes)}.`;
  const partner = partnerOf(node, members);
  const hasNewData = answering.some(({ reason }) => reason === 'incarnation');
  if (!hasNewData) return remedy;
  // Members without their data cannot join again while there is no quorum.
  if (partner === null) return undefined;
  return `${remedy} Only if ${partner} has lost its data, remove it here with --force first.`;
}

function linkRemedy(
  members: readonly MemberStatus[],
  hiddenMasters: readonly string[],
): string | undefined {
  // One running firewall must be enough for a quorum, because the adverts prove no more.
  if (!hiddenMasters.some((id) => canElect(members, [id]))) return undefined;
  const master = listText(hiddenMasters, 'or');
  return `Repair the member link to ${listText(hiddenMasters)}, and check that raftwalld runs there. While keepalived stays BACKUP here, ${master} is up and has the VIPs, so keep it in the cluster.`;
}

function lostPartnerRemedy({ node, members }: BareStatus): string | undefined {
  const partner = partnerOf(node, members);
  if (partner === null) return undefined;
  return `Repair ${partner} or its link. If it is lost permanently, run \`raftwall members remove ${partner} --force\` on ${node}. With peers.secretFile, run \`raftwall up\` on a new machine instead, which replaces it.`;
}
