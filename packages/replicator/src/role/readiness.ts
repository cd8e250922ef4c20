import { CaptureState } from '../log/command.ts';
import { isInContact, isMasterReturning } from './contact.ts';
import type { ModePolicy } from './modes/policy.ts';
import {
  type ActiveReport,
  activeOf,
  type Facts,
  type Readiness,
  type RoleOptions,
  type RoleState,
  type Turn,
} from './state.ts';

/** From this feature level on, an active node's heartbeats have a `CaptureState`. */
const reportingLevel = 2;

/** The node has to prove again that its kernel is complete. */
export function resetReadiness({ state }: Turn): void {
  state.readiness = { name: 'waiting' };
}

/** Every entry of a node that does not report counts as complete. */
export function noteActiveReport({ state, facts, group }: Turn, report: ActiveReport): void {
  const { index, capture } = report;
  const reports = (facts.log.member(group.node ?? '')?.featureLevel ?? 0) >= reportingLevel;
  if (reports && capture === CaptureState.unknown) return;
  state.activeHasGap = reports && capture === CaptureState.gap;
  if (state.activeHasGap || index <= state.complete.index) return;
  state.complete = reports ? report : { ...report, asOfIndex: index };
}

/** @param mayAdvance false if `facts.kernelIndex` cannot be trusted */
export function stepReadiness(turn: Turn, policy: ModePolicy, mayAdvance: boolean): void {
  const { options, state, facts, time } = turn;
  // A removed MASTER has to yield while the standbys are still ready.
  const isMember = facts.cluster.members.some(({ id }) => id === options.node);
  const isBarred =
    !isMember || state.failure !== null || state.shunsTraffic || state.table === 'replacing';
  const isWaiting = isBarred || isBehind(turn, policy) || gapOf(options, state, facts) !== null;
  if (isWaiting || isSpoiled(turn)) resetReadiness(turn);
  while (mayAdvance && !isWaiting) {
    const next = nextReadiness(turn, policy);
    if (next === null) break;
    state.readiness = next;
  }
  // Flows that have expired take the place of those that are missing, so a full kernel has to be cleaned as well.
  const { readiness } = state;
  const isFull = readiness.name === 'catching-up' && facts.kernelIndex >= readiness.index;
  const lacksOnlyCapacity = isFull && facts.shortage !== null && facts.missingHooks === null;
  const isInSync = readiness.name === 'ready' || lacksOnlyCapacity;
  state.inSyncSinceMs = time.since(isInSync, state.inSyncSinceMs);
}

/** A standby stays ready for as long as VRRP needs to replace a MASTER. If the silence lasts, a MASTER forwards flows that it lacks. */
function isBehind(turn: Turn, policy: ModePolicy): boolean {
  const { state, facts } = turn;
  if (!policy.electsWithoutQuorum || facts.vrrp.mastering) return state.isCutOff;
  const isResuming = state.readiness.name !== 'ready' && isMasterReturning(turn);
  return state.contact.isLost || isResuming;
}

/** Readiness is sticky: a short election or a short lag does not move the VIPs. */
function isSpoiled({ options, state, facts, time }: Turn): boolean {
  const { lagEntriesMax, lagMsMax } = options.readiness;
  const isReady = state.readiness.name === 'ready';
  const lags = facts.cluster.commitIndex - facts.kernelIndex > lagEntriesMax;
  state.laggingSinceMs = time.since(isReady && lags, state.laggingSinceMs);
  if (!isReady) return false;
  const isImpaired = impairmentOf(facts) !== null;
  return isImpaired || time.hasPassed(state.laggingSinceMs + lagMsMax);
}

function nextReadiness(turn: Turn, policy: ModePolicy): Readiness | null {
  const { options, state, facts } = turn;
  const { readiness } = state;
  switch (readiness.name) {
    case 'waiting':
      state.serial += 1;
      return { name: 'asking', request: state.serial };
    case 'confirming': {
      const { index } = readiness;
      if (otherActiveOf(options, facts) === null) {
        return isActivationLikely(turn, policy) ? null : { name: 'catching-up', index };
      }
      // A heartbeat that was already on its way describes an earlier time.
      const { complete } = state;
      return complete.asOfIndex > index ? { name: 'catching-up', index: complete.index } : null;
    }
    case 'catching-up': {
      const isDone = facts.kernelIndex >= readiness.index;
      if (!isDone || obstacleOf(options, state, facts) !== null) return null;
      return { name: 'ready', sinceMs: facts.nowMs };
    }
    default:
      return null;
  }
}

/** A MASTER that was elected without a quorum shows in the log only when the quorum is back and it has activated. */
function isActivationLikely(turn: Turn, policy: ModePolicy): boolean {
  const { options, state, facts, group, time } = turn;
  if (!policy.electsWithoutQuorum || facts.vrrp.mastering || group.epoch === 0) return false;
  const { rollCallMs, holderLostMs } = options.activity;
  return !isInContact(turn) || !time.hasPassed(state.quorumSinceMs + rollCallMs + holderLostMs);
}

/** One sentence that names what is missing; null when the node is ready. */
export function notReadyReason(
  options: RoleOptions,
  state: Readonly<RoleState>,
  facts: Facts,
): string | null {
  const { readiness } = state;
  if (readiness.name === 'ready') return null;
  if (state.failure !== null) return state.failure;
  if (state.isDrained) return 'drained by an operator; run `raftwall undrain` to end that';
  if (facts.joinBar) return facts.joinBar;
  const obstacle = obstacleOf(options, state, facts) ?? gapOf(options, state, facts);
  if (obstacle !== null) return obstacle;
  if (readiness.name === 'catching-up') {
    return `the kernel has caught up to index ${facts.kernelIndex} of ${readiness.index}`;
  }
  if (readiness.name !== 'confirming' && (readiness.name === 'asking' || !state.hasQuorum)) {
    return 'waiting for a quorum to confirm the commit index';
  }
  const active = otherActiveOf(options, facts);
  if (active === null) return 'no node is active; waiting for a MASTER to activate';
  return `waiting for the active node ${active} to confirm that all its flows are in the log`;
}

function obstacleOf(options: RoleOptions, state: Readonly<RoleState>, facts: Facts): string | null {
  if (!options.writesKernel) {
    return 'kernel.apply is false: this node is in a trial, and does not write its kernel';
  }
  if (facts.restore === 'writing') return 'the stored flows are being restored';
  const active = otherActiveOf(options, facts);
  // Such a kernel may have other entries in the way of the active node's.
  if (state.injection === 'addOnly' && active !== null) {
    if (!facts.cluster.quorum) return 'this node is MASTER, but has no quorum to become active';
    if (state.role.name !== 'fenced') return `this node is taking over from ${active}`;
    return `split brain: this node is MASTER, and ${active} is active`;
  }
  if (state.injection === 'blocked' && !facts.isTableEmpty) {
    return 'no heartbeat from an active node since startup';
  }
  return impairmentOf(facts);
}

function impairmentOf({
  missingHooks,
  shortage,
  sharedStateLack = null,
  vrrp,
}: Facts): string | null {
  return missingHooks ?? shortage ?? (vrrp.mastering ? null : sharedStateLack);
}

function gapOf(options: RoleOptions, state: Readonly<RoleState>, facts: Facts): string | null {
  const active = state.activeHasGap ? otherActiveOf(options, facts) : null;
  return active && `the active node ${active} is still writing the flows of its kernel to the log`;
}

function otherActiveOf(options: RoleOptions, { log }: Facts): string | null {
  const active = activeOf(log.group(options.group));
  return active === options.node ? null : active;
}
