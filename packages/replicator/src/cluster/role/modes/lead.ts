import type { TrackValue } from '../../../base/ports.ts';
import { type LeaderMove, leadershipToSelf, type PlacementTurn } from '../placement.ts';
import { activeOf, type Turn } from '../state.ts';
import type { ModePolicy } from './policy.ts';

/** VRRP prefers the leader, and works without one. */
export const lead: ModePolicy = {
  movesVips: true,
  electsWithoutQuorum: true,
  followsLeader: true,
  needsLease: false,
  trackValue,
  isLastResort: () => false,
  moveLeader: (turn) => leadershipToActive(turn) ?? leadershipToSelf(turn),
};

/** 2 once leadership has lasted, or at once for the target of a planned transfer. */
function trackValue({ options, state, facts, time }: Turn): TrackValue {
  const { readiness, leaderSinceMs } = state;
  if (readiness.name !== 'ready' || leaderSinceMs > facts.nowMs) return 1;
  // A leader that has just lost the VIPs does not take them back: the new MASTER has newer flows.
  const sinceMs = Math.max(
    leaderSinceMs,
    readiness.sinceMs,
    facts.vrrp.mastering ? 0 : state.backupSinceMs,
  );
  const hasLasted = time.hasPassed(sinceMs + options.activity.leadershipAfterMs);
  return hasLasted || !time.hasPassed(state.targetUntilMs) ? 2 : 1;
}

/** After a crash VRRP is faster than the election. The new leader yields to a ready active node, so that the VIPs move only once. */
function leadershipToActive({ options, state, facts, time }: PlacementTurn): LeaderMove | null {
  const { cluster, log, groups } = facts;
  const active = activeOf(log.group(groups[0]!.name));
  if (active === null || active === options.node || state.leaderSinceMs > time.nowMs) return null;
  const isReachable = cluster.members.some(({ id, reachable }) => id === active && reachable);
  if (!isReachable || !log.member(active)?.ready) return null;
  if (!time.hasPassed(state.transferUntilMs)) return null;
  return { target: active, reason: 'it is the active node', pauseMs: 1_000, mayReturn: false };
}
