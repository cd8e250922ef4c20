import { heirs } from '../heirs.ts';
import type { LeaderMove, PlacementTurn } from '../placement.ts';
import type { ModePolicy } from './policy.ts';

/** Without VRRP the leader is the active node, and nobody reads the track file. */
export const none: ModePolicy = {
  movesVips: false,
  electsWithoutQuorum: false,
  followsLeader: true,
  needsLease: false,
  trackValue: () => 1,
  isLastResort: () => false,
  moveLeader,
};

/** Any voter can win an election. While one leads that takes no traffic, no other firewall would take it either. */
function moveLeader({ options, state, facts }: PlacementTurn): LeaderMove | null {
  const { cluster, log, groups, nowMs } = facts;
  const { shunsTraffic, keepsEpoch } = groups[0]!.state;
  // A drain that is under way moves leadership itself.
  if (state.leaderSinceMs > nowMs || !shunsTraffic || keepsEpoch) return null;
  const target = heirs(cluster, log, options.node).find((id) => log.member(id)?.ready);
  if (target === undefined) return null;
  return { target, reason: 'this leader takes no traffic', pauseMs: 1_000, mayReturn: false };
}
