import type { TrackValue } from '../../../base/ports.ts';
import { heirs } from '../heirs.ts';
import { type LeaderMove, leadershipToSelf, type PlacementTurn } from '../placement.ts';
import { epochOf, type Turn } from '../state.ts';
import type { ModePolicy } from './policy.ts';

/** Only a leader with a live lease may have the VIPs. */
export const strict: ModePolicy = {
  movesVips: true,
  electsWithoutQuorum: false,
  followsLeader: true,
  needsLease: true,
  trackValue,
  isLastResort,
  moveLeader: (turn) => leadershipToNext(turn) ?? leadershipToSelf(turn),
};

/** The leader reads its lease this often, so that it knows what is left of it when it is deposed. */
const leasePollMs = 50;
/** Within this time VRRP has read the track file, and a new leader is ready again. */
const graceMs = 500;

function trackValue({ state, facts, time }: Turn): TrackValue {
  if (facts.cluster.role === 'leader') time.hasPassed(facts.nowMs + leasePollMs);
  return time.hasPassed(state.leaseEndMs) ? 0 : 1;
}

/**
 * After a restart of all nodes, none is ready before one is active. So a node that is not ready becomes eligible when no node is active,
 * and those with more flows have had their time. It stays eligible while it is active.
 */
function isLastResort(turn: Turn): boolean {
  const { options, state, facts, time } = turn;
  const isDisqualified =
    state.failure !== null || state.shunsTraffic || facts.missingHooks !== null;
  if (isDisqualified || !options.writesKernel) return false;
  if (epochOf(state.role) > 0) return true;
  if (!state.hasQuorum || !turn.group.released) return false;
  return time.hasPassed(state.vacantSinceMs + (mustWait(turn) ? 2 * options.activity.leaveMs : 0));
}

/** Whether another node comes first. The wait has an end, because that node may be drained or its interface down. */
function mustWait({ options, state, facts }: Turn): boolean {
  const { node, kernelIncarnation } = options;
  const { cluster, log } = facts;
  // This node is about to be ready, unless something is wrong with it.
  if (state.table === 'confirmed') return true;
  if (heirs(cluster, log, node).some((id) => log.member(id)?.ready)) return true;
  if (log.hasSynced(node, kernelIncarnation)) return false;
  // Unreachable members count too: after a power cut, the only one that kept its flows may be the last to get its link.
  return log.members().some(({ id, synced }) => id !== node && synced);
}

/**
 * A leader that cannot take the VIPs keeps them from all nodes, so it passes leadership on. Whether the next one can shows only when it
 * leads, so leadership goes round by name: among the nodes that are better off, and among all when those have had their time.
 */
function leadershipToNext(turn: PlacementTurn): LeaderMove | null {
  const { options, state, facts, time } = turn;
  const { node, kernelIncarnation, activity } = options;
  const { cluster, log } = facts;
  const problem = problemOf(turn);
  if (problem === null) return null;
  const all = heirs(cluster, log, node);
  const isInSync = log.hasSynced(node, kernelIncarnation);
  const better = all.filter((id) => log.member(id)?.ready || (log.member(id)?.synced && !isInSync));
  const isUrgent = time.hasPassed(state.vacantSinceMs + (better.length + 1) * activity.leaveMs);
  const names = (isUrgent ? all : better).toSorted();
  const target = names.find((id) => id > node) ?? names[0];
  if (target === undefined) return null;
  return { target, reason: `this leader ${problem}`, pauseMs: 1_000, mayReturn: true };
}

function problemOf({ options, state, facts, time }: PlacementTurn): string | null {
  const { groups } = facts;
  if (!time.hasPassed(state.leaderSinceMs + graceMs)) return null;
  if (!groups.every(({ state }) => state.isEligible)) return 'is not ready';
  if (time.hasPassed(state.waitingSinceMs + options.activity.leaveMs)) {
    return 'does not get the VIPs';
  }
  if (!time.hasPassed(state.eligibleSinceMs + graceMs)) return null;
  const down = groups.find(({ vrrp }) => vrrp === 'FAULT' || vrrp === 'STOP');
  return down === undefined ? null : `is in VRRP state ${down.vrrp}`;
}
