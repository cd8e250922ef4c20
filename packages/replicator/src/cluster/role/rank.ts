import type { TrackValue } from '../../base/ports.ts';
import { isWitness } from '../log/cluster-state.ts';
import {
  hasLasted,
  hasStaleRival,
  isInContact,
  isIsolated,
  outranksLastActive,
  takeoverMsOf,
} from './contact.ts';
import { delaysFailback } from './failback.ts';
import type { ModePolicy } from './modes/policy.ts';
import { activeOf, isCapturing, type Turn } from './state.ts';

/** What keepalived reads of a node. It adds one weight for each unit of the value, and one while the file is fresh. */
export interface Rank {
  readonly value: TrackValue;
  readonly ageMs: number;
}

/** The liveness script accepts three seconds in either direction. */
export const TrackAge = {
  /** When all daemons die together, the MASTER's script fails last. */
  ahead: -2_500,
  fresh: 0,
  old: 3_600_000,
} as const;

/** The other daemons may have died. Their scripts fail within 6 s, and that of an old file after 2 s at the earliest. */
const isolatedAfterMs = 4_000;
/** The loser of a VRRP election may activate first, and releases the epoch within this time. If the winner yielded too, no firewall would have the VIPs. */
const electionMs = 1_000;

/**
 * The VIPs never move to a firewall that has fewer flows, unless the MASTER cannot do its job.
 *
 * | weights | MASTER | standby |
 * |---|---|---|
 * | 2 | its daemon runs | ready |
 * | 1 | its daemon is dead or isolated; it yields | not ready; its failback waits; or it had all flows when the MASTER's daemon fell silent |
 * | 0 | | out of contact, and another standby may have more |
 *
 * A silent MASTER ties with the standbys, so it stays until the operator's own checks move the VIPs. It loses to a MASTER with a quorum.
 */
export function rankOf(turn: Turn, policy: ModePolicy): Rank {
  const { state, facts, time } = turn;
  const isOut = state.role.name === 'fenced' || state.exit !== 'none' || state.failure !== null;
  const offered = isOut || !state.isEligible ? 0 : policy.trackValue(turn);
  if (!policy.electsWithoutQuorum) return { value: offered, ageMs: TrackAge.fresh };
  state.masterSinceMs = time.since(facts.vrrp.mastering, state.masterSinceMs);
  const isDelayed = delaysFailback(turn, policy);
  if (hasFailedCheck(turn)) return { value: 0, ageMs: TrackAge.old };
  return facts.vrrp.mastering
    ? masterRank(turn, offered)
    : standbyRank(turn, isDelayed ? 0 : offered);
}

function masterRank(turn: Turn, offered: TrackValue): Rank {
  const { options, state, facts, group, time } = turn;
  state.wasComplete = state.trackValue > 0;
  if (cannotCarry(turn) || isHandingOver(turn)) return { value: offered, ageMs: TrackAge.fresh };
  // Several standbys are MASTER for a moment in a failover. One that is behind must not win by that.
  const hasWon = group.epoch > 0 && time.hasPassed(state.masterSinceMs + takeoverMsOf(turn));
  const value = Math.max(offered, state.trackValue, Number(hasWon)) as TrackValue;
  if (group.epoch === 0) return { value, ageMs: TrackAge.fresh };
  if (value === 0) return { value, ageMs: state.trackAgeMs };
  // Its route signal brings both directions here while the daemon runs, unless the paths are asymmetric.
  if (facts.needsActiveNode)
    return { value: options.isAsymmetric && isIsolated(turn) ? 0 : value, ageMs: TrackAge.fresh };
  // A node without storage has no quorum. It still sends its flows until it exits, so the standbys are ready and would preempt it.
  const isSilent =
    !facts.isGuest &&
    isIsolated(turn) &&
    (state.trackAgeMs === TrackAge.old || time.hasPassed(state.contact.atMs + isolatedAfterMs));
  return { value, ageMs: isSilent ? TrackAge.old : TrackAge.ahead };
}

function standbyRank(turn: Turn, offered: TrackValue): Rank {
  const { state, group } = turn;
  if (state.isEligible || isInContact(turn)) state.wasComplete = state.isEligible;
  if (state.isEligible) return { value: offered, ageMs: TrackAge.fresh };
  const wasFresh = state.trackAgeMs !== TrackAge.old;
  // The epoch is 0 in a new cluster, but also on a node that has yet to learn what is committed.
  const isFresh =
    isInContact(turn) || group.epoch === 0 ? wasFresh || hasLasted(turn) : wasFresh && isNext(turn);
  return { value: 0, ageMs: isFresh ? TrackAge.fresh : TrackAge.old };
}

/** No standby has more flows, and this one can tie with the silent MASTER. */
function isNext(turn: Turn): boolean {
  const { state, facts } = turn;
  const isDisqualified = state.shunsTraffic || facts.missingHooks !== null;
  return state.wasComplete && !isDisqualified && !isIsolated(turn) && !outranksLastActive(turn);
}

/** A newer MASTER has the traffic, its rules are gone, or an operator has removed it. In a trial, conntrackd has the flows. */
function cannotCarry(turn: Turn): boolean {
  const { options, state, facts, time } = turn;
  const isDeposed =
    state.role.name === 'fenced' &&
    isOtherActive(turn) &&
    time.hasPassed(state.masterSinceMs + electionMs);
  const lacksRules = facts.areHooksChecked && facts.missingHooks !== null;
  const isRemoved =
    isCapturing(state.role) && !facts.cluster.members.some(({ id }) => id === options.node);
  return isDeposed || lacksRules || isRemoved || !options.writesKernel;
}

function isHandingOver(turn: Turn): boolean {
  const { options, state, facts, time } = turn;
  // The value that it leaves behind was decided while it still captured.
  if (state.exit === 'resigned') return state.trackValue === 0 || hasNoRival(turn);
  const isPlanned =
    state.exit !== 'none' || state.shunsTraffic || !time.hasPassed(state.stepBackUntilMs);
  const isWanted =
    state.failure === null
      ? isPlanned || facts.shortage !== null
      : options.isLossless || facts.needsActiveNode;
  if (!isWanted || !hasSuccessor(turn)) return false;
  // A node without storage receives no beacons, so it cannot check again.
  return (facts.isGuest && state.trackValue === 0) || !hasStaleRival(facts.peers, facts.nowMs);
}

/** Another firewall has this kernel's flows, gets the new ones, and has a working keepalived. */
function hasSuccessor(turn: Turn): boolean {
  const { options, state, facts } = turn;
  if (!isCapturing(state.role) || state.role.gap !== 0) return false;
  if (!facts.isGuest && !isInContact(turn)) return false;
  return facts.cluster.members.some(
    ({ id, reachable }) =>
      id !== options.node &&
      reachable &&
      facts.log.member(id)?.ready &&
      facts.peers.get(id)?.priority?.current !== 0,
  );
}

function isOtherActive({ options, group }: Turn): boolean {
  return (activeOf(group) ?? options.node) !== options.node;
}

/** No member could take the VIPs, and no keepalived reads the file beside firewalls that have yet to join. */
function hasNoRival({ options, facts }: Turn): boolean {
  const { cluster, log, vrrp } = facts;
  if (vrrp.priority !== null) return false;
  return cluster.members.every(({ id }) => id === options.node || isWitness(log.member(id)));
}

/**
 * An operator's check has failed since the firewalls last had equal weights, and without raftwall another firewall would get the VIPs now.
 * Our weights must not keep them on a firewall that cannot forward.
 */
function hasFailedCheck(turn: Turn): boolean {
  const { state, facts } = turn;
  const own = facts.vrrp.priority?.current;
  if (own === undefined) return false;
  const isStandby = isOtherActive(turn) && isInContact(turn);
  if (own >= state.checkedPriority || isStandby || hasSuccessor(turn)) state.checkedPriority = own;
  if (own === state.checkedPriority) return false;
  return facts.cluster.members.some(
    ({ id }) => (facts.peers.get(id)?.priority?.current ?? 0) > own,
  );
}
