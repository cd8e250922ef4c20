import type { ModePolicy } from './policy.ts';

/** Without VRRP the leader is the active node, and nobody reads the track file. */
export const none: ModePolicy = {
  movesVips: false,
  electsWithoutQuorum: false,
  followsLeader: true,
  needsLease: false,
  trackValue: () => 1,
  isLastResort: () => false,
  moveLeader: () => null,
};
