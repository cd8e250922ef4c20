import { CaptureState } from '../log/command.ts';
import { isInContact, isMasterReturning } from './contact.ts';
import type { ModePolicy } from './modes/policy.ts';
import {
  awaitsPaths,
  gapOf,
  impairmentOf,
  obstacleOf,
  otherActiveOf,
  pathFaultOf,
} from './not-ready.ts';
import type { ActiveReport, Readiness, Turn } from './state.ts';

/** The node has to prove again that its kernel is complete. */
export function resetReadiness({ state }: Turn): void {
  state.readiness = { name: 'waiting' };
}

export function noteActiveReport({ state }: Turn, report: ActiveReport): void {
  const { index, capture } = report;
  if (capture === CaptureState.unknown) return;
  state.activeHasGap = capture === CaptureState.gap;
  if (!state.activeHasGap && index > state.complete.index) state.complete = report;
}

/** @param mayAdvance false if `facts.kernelIndex` cannot be trusted */
export function stepReadiness(turn: Turn, policy: ModePolicy, mayAdvance: boolean): void {
  const { options, state, facts, time } = turn;
  // A removed MASTER has to yield while the standbys are still ready.
  const isMember = facts.cluster.members.some(({ id }) => id === options.node);
  const isDisqualified =
    !isMember || state.failure !== null || state.shunsTraffic || state.table === 'replacing';
  const isWaiting =
    isDisqualified || isBehind(turn, policy) || gapOf(options, state, facts) !== null;
  if (isWaiting || isSpoiled(turn)) resetReadiness(turn);
  while (mayAdvance && !isWaiting) {
    const next = nextReadiness(turn, policy);
    if (next === null) break;
    state.readiness = next;
  }
  // Flows that have expired take the place of those that are missing, so a full kernel has to be cleaned as well. So has a last resort with a dead path.
  const { readiness } = state;
  const isCaughtUp = readiness.name === 'catching-up' && facts.kernelIndex >= readiness.index;
  const isBlocked = facts.shortage !== null || pathFaultOf(state, facts) !== null;
  const isInSync =
    readiness.name === 'ready' || (isCaughtUp && isBlocked && facts.missingHooks === null);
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
  if (state.readiness.name !== 'ready') return false;
  const isImpaired = (impairmentOf(facts) ?? pathFaultOf(state, facts)) !== null;
  return isImpaired || time.hasPassed(facts.waitingSinceMs + options.readiness.lagMsMax);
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
      if (awaitsPaths(options, facts)) return null;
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
