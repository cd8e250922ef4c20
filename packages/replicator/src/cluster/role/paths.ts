import { isWitness } from '../log/cluster-state.ts';
import { beaconMs, takeoverMsOf } from './contact.ts';
import { never } from './deadlines.ts';
import type { ModePolicy } from './modes/policy.ts';
import { otherActiveOf } from './not-ready.ts';
import type { PathMemory, Turn } from './state.ts';

/** A port that flaps moves the traffic at most once in this time. */
const calmMs = 60_000;
const longAgo = Number.NEGATIVE_INFINITY;

export const noPathMemory: PathMemory = {
  isFailing: false,
  failedAtMs: longAgo,
  isFlapping: false,
  givesWay: false,
  gaveWayAtMs: longAgo,
  failedAsStandby: false,
  calmAtMs: 0,
  defersSinceMs: never,
  worseAtMs: longAgo,
  betterSinceMs: never,
};

/** Decides what follows from the checks of this firewall's interfaces and routes. */
export function observePaths(turn: Turn, policy: ModePolicy): void {
  const { state, facts, time } = turn;
  const { pathChecks, nowMs } = facts;
  if (!pathChecks) return;
  const paths = { ...state.paths };
  const isFailing = pathChecks.failure !== null;
  const isRecent = !time.hasPassed(paths.failedAtMs + calmMs);
  const failsAgain = isFailing && !paths.isFailing;
  paths.isFlapping = isRecent && (paths.isFlapping || failsAgain);
  if (isFailing || paths.isFailing) paths.failedAtMs = nowMs;
  paths.isFailing = isFailing;

  // The traffic returns to a last resort by no fault of its port, so it may leave again at once.
  const hasResult = isFailing || !pathChecks.isPending;
  if (!facts.vrrp.mastering && hasResult) paths.failedAsStandby = isFailing;
  const isLastResort = facts.vrrp.mastering && paths.failedAsStandby;
  if (isOnlyFirewall(turn) || isLastResort) paths.gaveWayAtMs = longAgo;
  const mayMove = paths.givesWay || time.hasPassed(paths.gaveWayAtMs + calmMs);
  if (paths.givesWay && !facts.vrrp.mastering) paths.gaveWayAtMs = nowMs;
  paths.givesWay = isFailing && mayMove && hasBetterStandby(turn);
  const isUnsteady = paths.givesWay || paths.isFlapping || nowMs < paths.calmAtMs;
  if (isUnsteady) paths.calmAtMs = paths.failedAtMs + calmMs;

  if (pathChecks.versusActive === 'worse') paths.worseAtMs = nowMs;
  // When its ports open, the next advert ends the split brain. A claim before that would move the traffic for nothing.
  const isWorse =
    pathChecks.versusActive !== 'no-worse' || !time.hasPassed(paths.worseAtMs + takeoverMsOf(turn));
  const defers =
    policy.electsWithoutQuorum && facts.vrrp.mastering && isWorse && isActiveStillMaster(turn);
  paths.defersSinceMs = time.since(defers, paths.defersSinceMs);
  const isBetter = pathChecks.isActiveFailing === true && !isFailing && !pathChecks.isPending;
  paths.betterSinceMs = time.since(isBetter && state.role.name === 'fenced', paths.betterSinceMs);
  state.paths = paths;
}

/** An operator has sent the traffic here, so the earlier failures no longer count. */
export function forgetPathFailures({ state }: Turn): void {
  state.paths = noPathMemory;
}

/** Whether this MASTER leaves the epoch to the active node, which reaches more of its neighbors. */
export function isDeferring({ state }: Turn): boolean {
  return state.paths.defersSinceMs !== never;
}

/** Whether a fenced MASTER takes the epoch back. It cannot become ready, so an active node with dead ports would never hand over to it. */
export function mayReclaim(turn: Turn): boolean {
  return turn.time.hasPassed(turn.state.paths.betterSinceMs + takeoverMsOf(turn));
}

/** A ready standby has no failure of its own, so it works wherever this firewall does. */
function hasBetterStandby({ state, facts }: Turn): boolean {
  if (!facts.vrrp.mastering || state.isCutOff || facts.isReclaiming) return false;
  return facts.cluster.members.some(
    ({ id, reachable }) =>
      reachable && facts.log.member(id)?.ready && facts.pathChecks?.successors.includes(id),
  );
}

function isOnlyFirewall({ options, facts }: Turn): boolean {
  return facts.cluster.members.every(
    ({ id, reachable }) => id === options.node || !reachable || isWitness(facts.log.member(id)),
  );
}

function isActiveStillMaster({ options, facts, time }: Turn): boolean {
  const active = otherActiveOf(options, facts);
  if (active === null) return false;
  const peer = facts.peers.get(active);
  // After a boot, the quorum can come before the first beacon.
  if (peer === undefined)
    return facts.cluster.members.some(({ id, reachable }) => id === active && reachable);
  const wantsVips = peer.isMaster && peer.isEligible && peer.priority?.current !== 0;
  return wantsVips && !time.hasPassed(peer.atMs + 3 * beaconMs);
}
