import { leadershipToSelf } from '../placement.ts';
import type { ModePolicy } from './policy.ts';

/** VRRP chooses among the ready nodes. For a planned transfer, all but the target step back. */
export const follow: ModePolicy = {
  movesVips: true,
  electsWithoutQuorum: true,
  followsLeader: false,
  needsLease: false,
  trackValue: ({ state, time }) => (time.hasPassed(state.stepBackUntilMs) ? 1 : 0),
  isLastResort: () => false,
  moveLeader: leadershipToSelf,
};
