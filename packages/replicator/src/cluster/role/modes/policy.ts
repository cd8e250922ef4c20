import type { TrackValue } from '../../../base/ports.ts';
import type { LeaderMove, PlacementTurn } from '../placement.ts';
import type { Turn } from '../state.ts';

/** Everything in which the VRRP modes differ. */
export interface ModePolicy {
  /** Whether there are VIPs, which the track files can move. */
  readonly movesVips: boolean;
  /** Whether VRRP makes a node MASTER, or leaves it so, while the log has no quorum. */
  readonly electsWithoutQuorum: boolean;
  /** Whether the traffic follows the leader. If not, leadership can move without harm. */
  readonly followsLeader: boolean;
  /** Whether only the leader may have the VIPs. Then a node that leaves hands leadership over first. */
  readonly needsLease: boolean;
  /** The track file value of an eligible node. */
  trackValue(turn: Turn): TrackValue;
  /** Whether a node that is not ready is eligible all the same. */
  isLastResort(turn: Turn): boolean;
  /** Where this node moves leadership, or null. */
  moveLeader(turn: PlacementTurn): LeaderMove | null;
}
