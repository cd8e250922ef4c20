// When a node that has the secret may take the id of a member.
import type { MemberStatus, NodeStatus } from '@raftwall/replicator';

type Cluster = Pick<NodeStatus, 'node' | 'quorum'> & {
  readonly members: readonly Pick<
    MemberStatus,
    'id' | 'address' | 'role' | 'reachable' | 'lastContactMs' | 'vrrp'
  >[];
};

export interface Claim {
  readonly id: string;
  readonly address: string;
  /** The address of that id in this member's file. It is newer than the log's after a renumbering without a quorum. */
  readonly listedAddress: string | undefined;
}

/** A member that runs has connected within this time, also after a start of this node or a change of link. */
const silentMsMin = 5_000;

/** @returns Why waiting will not help this claim, or null. */
export function conflictOf({ members }: Cluster, claim: Claim): string | null {
  const { id, address, listedAddress } = claim;
  const remove = (it: string): string => `run raftwall members remove ${it} on a member first.`;
  const neighbor = members.find((it) => it.id !== id && it.address === address);
  if (neighbor !== undefined)
    return `${address} is the address of the member ${neighbor.id}. To replace it under another id, ${remove(neighbor.id)}`;
  const old = members.find((it) => it.id === id);
  if (old === undefined) return null;
  if (old.reachable)
    return `${id} is a running member at ${old.address}. Give this machine another id and address, or stop that member.`;
  if (address === old.address || address === listedAddress) return null;
  return `The member ${id} has the address ${old.address}. To replace it at ${address}, run raftwall up with the new file on the other members first.`;
}

/**
 * With a quorum, the old member is removed through the log. A pair has none, so the survivor goes on alone in a new generation. It
 * has every committed entry, and the old member cannot commit without it. But if the old member or a third one ran, and went on as
 * well, there would be two clusters. So every sign of another member counts against it.
 *
 * @param isOnlyMember The applicant has found every other listed node blank.
 * @returns Why the member with this id cannot be replaced yet, or null.
 */
export function replacementObstacle(
  { node, quorum, members }: Cluster,
  id: string,
  facts: { readonly isOnlyMember: boolean; readonly uptimeMs: number },
): string | null {
  const old = members.find((it) => it.id === id);
  const silentMs = old === undefined ? silentMsMin : (old.lastContactMs ?? facts.uptimeMs);
  if (silentMs < silentMsMin) return `The old ${id} has been silent for only a moment.`;
  if (quorum) return null;
  const voters = members.filter(({ role }) => role !== 'learner').map((it) => it.id);
  const isPair = voters.length === 2 && voters.includes(node) && voters.includes(id);
  if (!isPair || !facts.isOnlyMember)
    return 'The cluster has no quorum. Start the missing members. If most are lost, see raftwall recover.';
  const states = Object.values(members.find((it) => it.id === node)?.vrrp ?? {});
  if (!states.includes('BACKUP')) return null;
  return `${node} is BACKUP, so the old ${id} may still have the VIPs. Stop keepalived on the machine that has them.`;
}
