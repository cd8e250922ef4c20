import type { GroupState } from '../log/cluster-state.ts';
import { CaptureState } from '../log/command.ts';
import { noContact, observeContact } from './contact.ts';
import { Deadlines, never } from './deadlines.ts';
import type { ModePolicy } from './modes/policy.ts';
import { emitOutputs } from './outputs.ts';
import {
  forgetPathFailures,
  isDeferring,
  mayReclaim,
  noPathMemory,
  observePaths,
} from './paths.ts';
import { TrackAge } from './rank.ts';
import { noteActiveReport, resetReadiness, stepReadiness } from './readiness.ts';
import {
  activeOf,
  type Effect,
  epochOf,
  type Facts,
  type Input,
  isCapturing,
  isRestoring,
  type Role,
  type RoleOptions,
  type RoleState,
  type Turn,
} from './state.ts';

/** Within this time the checks have a result, or a MASTER that was preempted has reported it. */
const deferralMs = 1_200;

export interface Step {
  readonly state: Readonly<RoleState>;
  /** To be run in order. */
  readonly effects: readonly Effect[];
  /** When to step again if nothing else happens. */
  readonly wakeAtMs: number;
}

export const initialState: Readonly<RoleState> = {
  role: { name: 'starting' },
  readiness: { name: 'waiting' },
  table: 'unconfirmed',
  serial: 0,
  exit: 'none',
  keepsEpoch: false,
  isDrained: false,
  shunsTraffic: false,
  failure: null,
  stepBackUntilMs: 0,
  targetUntilMs: 0,
  activeHasGap: false,
  complete: { index: 0, capture: CaptureState.unknown, asOfIndex: 0 },
  gapClosedAtMs: Number.NEGATIVE_INFINITY,
  hasQuorum: false,
  quorumSeenMs: never,
  isCutOff: false,
  quorumSinceMs: never,
  leaderSinceMs: never,
  leaseEndMs: 0,
  backupSinceMs: never,
  inSyncSinceMs: never,
  vacantSinceMs: never,
  masterSinceMs: never,
  contact: noContact,
  wasComplete: false,
  checkedPriority: 0,
  paths: noPathMemory,
  outranksSinceMs: never,
  awaitsSupervisor: false,
  delayedAtMs: Number.NEGATIVE_INFINITY,
  injection: 'blocked',
  trackValue: 0,
  trackAgeMs: TrackAge.old,
  isEligible: false,
};

/** The role state machine of one node in one traffic group. It is a pure function. */
export function step(
  options: RoleOptions,
  policy: ModePolicy,
  before: Readonly<RoleState>,
  input: Input,
  facts: Facts,
): Step {
  if (before.role.name === 'stopped') return { state: before, effects: [], wakeAtMs: never };
  const [state, time] = [{ ...before }, new Deadlines(facts.nowMs)];
  const group = facts.log.group(options.group);
  const turn: Turn = { options, state, facts, group, time, effects: [] };
  takeInput(turn, policy, input);
  observePaths(turn, policy);
  state.shunsTraffic = state.isDrained || Boolean(facts.joinBlocker) || state.paths.givesWay;
  if (state.role.name !== 'starting') {
    observeQuorum(turn);
    observeLeadership(turn);
    observeContact(turn, policy, input.kind === 'written' && input.index > facts.replayedUntil);
    for (let next = nextRole(turn); next !== null; next = nextRole(turn)) become(turn, next);
    // The kernel's index depends on the role, so the facts are stale after a change.
    stepReadiness(turn, policy, state.role.name === before.role.name);
    emitOutputs(turn, policy, before);
    requestWork(turn);
  }
  return { state, effects: turn.effects, wakeAtMs: time.nextMs };
}

/** The only assignment of the role. */
function become({ state, effects }: Turn, role: Role): void {
  if (role.name !== state.role.name) effects.push({ kind: 'role', from: state.role, to: role });
  state.role = role;
}

/** The transition that the facts call for, or null. */
function nextRole(turn: Turn): Role | null {
  const { options, state, facts, group } = turn;
  const { role } = state;
  const isMaster = facts.vrrp.state === 'MASTER';
  const mayClaim = state.exit !== 'resigned' && state.table !== 'replacing';
  if (epochOf(role) > 0 && (group.epoch !== epochOf(role) || group.released)) return deposed(turn);
  switch (role.name) {
    case 'syncing':
    case 'standby':
      if (isMaster && mayClaim) return claim(turn);
      return passive(turn).name === role.name ? null : passive(turn);
    case 'claiming':
      if (!isMaster) return passive(turn);
      if (turn.time.hasPassed(state.paths.defersSinceMs + deferralMs))
        return { name: 'fenced', hasDeferred: true };
      if (group.attempt !== role.attempt || state.table === 'replacing') return null;
      return { name: 'promoting', epoch: group.epoch };
    case 'promoting':
      return isMaster || state.keepsEpoch ? null : passive(turn);
    case 'active':
      return isMaster ? null : { ...role, name: 'demoting', isSettled: false };
    case 'demoting':
      if (isMaster && mayClaim) return claim(turn);
      return role.isSettled && !state.keepsEpoch ? passive(turn) : null;
    case 'fenced': {
      if (!isMaster) return passive(turn);
      // The newest MASTER takes the epoch only once, or two MASTERs would take turns.
      const isTaken = (activeOf(group) ?? options.node) !== options.node;
      const isFree = role.hasDeferred ? !isDeferring(turn) : !isTaken || mayReclaim(turn);
      return mayClaim && isFree ? claim(turn) : null;
    }
    default:
      return null;
  }
}

function passive({ state, facts }: Turn): Role {
  return { name: state.table === 'confirmed' && !isRestoring(facts) ? 'standby' : 'syncing' };
}

function deposed(turn: Turn): Role {
  return turn.facts.vrrp.state === 'MASTER' ? { name: 'fenced' } : passive(turn);
}

function claim({ options, state, group }: Turn): Role {
  state.serial += 1;
  const attempt = `${options.runId}-${state.serial}`;
  return { name: 'claiming', attempt, expectedEpoch: group.epoch };
}

/** Capture starts again under a new epoch, whose first resync finds everything. A node that is not MASTER must not take one. */
function restartCapture(turn: Turn): void {
  const { state, group } = turn;
  if (!isCapturing(state.role)) return;
  const isStillOwner = group.epoch === state.role.epoch && state.exit !== 'resigned';
  become(turn, state.role.name === 'active' && isStillOwner ? claim(turn) : deposed(turn));
}

function takeInput(turn: Turn, policy: ModePolicy, input: Input): void {
  const { options, state, facts } = turn;
  switch (input.kind) {
    case 'start':
      state.quorumSeenMs = facts.nowMs;
      if (facts.vrrp.state === 'MASTER' && policy.electsWithoutQuorum) {
        // It has won the VIPs in an earlier run, and keeps its rank.
        state.contact = { ...noContact, hadMajority: input.trackValue === 0 };
        state.trackAgeMs = TrackAge.fresh;
        state.trackValue = input.trackValue;
      }
      become(turn, passive(turn));
      break;
    case 'stop':
      become(turn, { name: 'stopped' });
      break;
    case 'activation':
      confirmTable(turn, input.index);
      takeActivation(turn, input.before);
      break;
    case 'written':
      noteActiveReport(turn, input);
      confirmTable(turn, input.index);
      break;
    case 'restoring':
      state.table = 'replacing';
      resetReadiness(turn);
      if (epochOf(state.role) > 0) become(turn, deposed(turn));
      break;
    case 'sequence-lost':
      restartCapture(turn);
      break;
    case 'events-lost':
      openGap(turn);
      break;
    case 'refused':
    case 'promoted':
    case 'settled':
    case 'resynced':
    case 'commit-index':
      takeResult(turn, input);
      break;
    case 'transfer': {
      const untilMs = facts.nowMs + options.activity.handoverMs;
      state.stepBackUntilMs = input.isTarget ? 0 : untilMs;
      if (!input.isTarget) break;
      state.targetUntilMs = untilMs;
      forgetPathFailures(turn);
      break;
    }
    case 'fail':
      state.failure = input.reason;
      break;
    default:
      Object.assign(state, plainInputs[input.kind]);
  }
}

/** The inputs that only set fields. */
const plainInputs = {
  poll: {},
  restored: { table: 'unconfirmed' },
  depart: { keepsEpoch: true },
  drain: { isDrained: true },
  drained: { keepsEpoch: false },
  undrain: { isDrained: false, keepsEpoch: false },
  yield: { exit: 'yielding' },
  resign: { exit: 'resigned' },
} as const satisfies Record<string, Partial<RoleState>>;

/** Another node has written since this one started, so it runs, and its kernel has the table's flows. */
function confirmTable({ options, state, facts, group }: Turn, index: number): void {
  if (facts.restore !== 'none' && state.complete.index !== index) return;
  if (group.node !== options.node && index > facts.replayedUntil) state.table = 'confirmed';
}

function takeActivation(turn: Turn, before: GroupState): void {
  const { options, state, facts, group } = turn;
  state.stepBackUntilMs = 0;
  // A node that activates twice in a row has forwarded flows without capturing them.
  state.activeHasGap = false;
  const report = { index: 0, capture: CaptureState.gap, asOfIndex: 0 };
  if (before.node === group.node) noteActiveReport(turn, report);
  const isInSync = state.readiness.name === 'ready' && facts.kernelIndex >= facts.appliedIndex;
  if (group.node !== options.node && !isInSync) resetReadiness(turn);
}

/** A result counts only in the state that asked for it. */
function takeResult(turn: Turn, input: Input): void {
  const { state, facts, effects } = turn;
  const { role, readiness } = state;
  if (input.kind === 'refused' && role.name === 'claiming' && role.attempt === input.attempt) {
    become(turn, { name: 'fenced' });
  } else if (input.kind === 'promoted' && role.name === 'promoting' && role.epoch === input.epoch) {
    state.table = 'confirmed';
    become(turn, { name: 'active', epoch: role.epoch, sinceMs: facts.nowMs, gap: 0 });
    openGap(turn);
  } else if (input.kind === 'settled' && role.name === 'demoting' && role.epoch === input.epoch) {
    become(turn, { ...role, isSettled: true });
  } else if (input.kind === 'resynced' && isCapturing(role) && role.gap === input.gap) {
    state.gapClosedAtMs = facts.nowMs;
    become(turn, { ...role, gap: 0 });
  } else if (input.kind === 'commit-index' && readiness.name === 'asking') {
    if (readiness.request !== input.request) return;
    state.readiness = { name: 'confirming', index: input.index };
    effects.push({ kind: 'ask-heartbeat' });
  }
}

function openGap(turn: Turn): void {
  const { state } = turn;
  state.serial += 1;
  if (isCapturing(state.role)) become(turn, { ...state.role, gap: state.serial });
}

/** Steps are less than a second apart. After a longer pause the process was frozen, which counts as time without a quorum. */
function observeQuorum(turn: Turn): void {
  const { options, state, facts, group, time, effects } = turn;
  const { nowMs } = facts;
  const { quorum } = facts.cluster;
  const { quorumLostMs } = options.readiness;
  const wasCutOff = nowMs - state.quorumSeenMs >= quorumLostMs;
  if (quorum && !state.hasQuorum) {
    state.vacantSinceMs += Math.max(0, nowMs - Math.max(state.quorumSeenMs, state.vacantSinceMs));
  }
  state.vacantSinceMs = time.since(group.released, state.vacantSinceMs);
  const isInContact = quorum || state.hasQuorum;
  if (isInContact) state.quorumSeenMs = nowMs;
  state.hasQuorum = quorum;
  state.isCutOff = !quorum && time.hasPassed(state.quorumSeenMs + quorumLostMs);
  if (isInContact && (wasCutOff || state.quorumSinceMs === never)) state.quorumSinceMs = nowMs;
  if (!isInContact || !wasCutOff) return;
  // An active node that was frozen keeps the VIPs: no other kernel has the flows of that time.
  if (state.role.name !== 'active') resetReadiness(turn);
  // More may have happened meanwhile than capture keeps.
  restartCapture(turn);
  effects.push({ kind: 'quorum-regained' });
}

function observeLeadership({ options, state, facts, time }: Turn): void {
  const { leaseMs, handoverGraceMs } = options.activity;
  const isLeader = facts.cluster.role === 'leader';
  state.leaderSinceMs = time.since(isLeader && state.hasQuorum, state.leaderSinceMs);
  // A leader that is deposed within its lease has handed over. The grace lets its successor become eligible first.
  state.leaseEndMs = isLeader
    ? facts.nowMs + leaseMs - facts.quorumAgeMs
    : Math.min(state.leaseEndMs, facts.nowMs + handoverGraceMs);
  state.backupSinceMs = time.since(!facts.vrrp.mastering, state.backupSinceMs);
}

function requestWork(turn: Turn): void {
  const { options, state, facts, group, effects } = turn;
  const { role, readiness } = state;
  if (role.name === 'stopped') return;
  const awaitsPromotion = role.name === 'claiming' && state.hasQuorum;
  if (role.name === 'promoting') effects.push({ kind: 'promote', epoch: role.epoch });
  else if (role.name === 'demoting' && !role.isSettled) {
    effects.push({ kind: 'settle', epoch: role.epoch });
  } else if (!awaitsPromotion && state.injection === 'addOnly') {
    if (state.table === 'confirmed' && !isRestoring(facts)) effects.push({ kind: 'fill' });
  }
  if (!state.hasQuorum) return;
  if (role.name === 'claiming' && !isRestoring(facts) && !isDeferring(turn)) {
    effects.push({ kind: 'claim', attempt: role.attempt, expectedEpoch: role.expectedEpoch });
  }
  if (readiness.name === 'asking') {
    effects.push({ kind: 'ask-commit-index', request: readiness.request });
  }
  // Also an epoch of an earlier run, or one whose activation arrived after the node gave it up.
  const isWanted = state.exit !== 'resigned' && (epochOf(role) > 0 || facts.vrrp.mastering);
  if (activeOf(group) === options.node && !isWanted) {
    effects.push({ kind: 'release', epoch: group.epoch });
  }
}
