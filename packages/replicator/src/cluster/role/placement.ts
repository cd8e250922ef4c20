import type { ActivityOptions } from '../../base/options.ts';
import type { ConsensusStatus, VrrpState } from '../../base/ports.ts';
import { Deadlines, never } from './deadlines.ts';
import { heirs } from './heirs.ts';
import { activeOf, type LogView, type RoleState } from './state.ts';

export interface PlacementOptions {
  readonly node: string;
  readonly kernelIncarnation: string;
  readonly activity: ActivityOptions;
}

/** Each `…SinceMs` is `never` while its condition does not hold. */
export interface PlacementState {
  leaderSinceMs: number;
  followerSinceMs: number;
  /** Leader, with all track files above 0. */
  eligibleSinceMs: number;
  /** Eligible, and not MASTER of every group. */
  waitingSinceMs: number;
  /** No group has an active node. */
  vacantSinceMs: number;
  /** An operator's transfer decides where leadership is until then. */
  transferUntilMs: number;
  /** Moves in a row that did not help. Each holds the log up for a moment, so the pause after them doubles. */
  attempts: number;
  pausedUntilMs: number;
  /** By group: since when this leader has had neither contact with the active node nor an entry from it. */
  silentSinceMs: ReadonlyMap<string, number>;
}

export interface PlacementFacts {
  readonly nowMs: number;
  readonly cluster: ConsensusStatus;
  readonly log: LogView;
  /** None on a witness. */
  readonly groups: readonly {
    readonly name: string;
    readonly vrrp: VrrpState;
    readonly state: Readonly<RoleState>;
  }[];
  /** By group: when the log last accepted an entry of its active node. */
  readonly writtenAtMs: ReadonlyMap<string, number>;
}

export interface LeaderMove {
  readonly target: string;
  readonly reason: string;
  /** Before the next move, if this one does not help. */
  readonly pauseMs: number;
  /** Leadership may come back with the same problem, so even a move that succeeds counts as an attempt. */
  readonly mayReturn: boolean;
}

export type PlacementInput =
  | { readonly kind: 'poll' | 'transfer' }
  | { readonly kind: 'moved'; readonly move: LeaderMove; readonly isDone: boolean };

export interface PlacementTurn {
  readonly options: PlacementOptions;
  readonly state: PlacementState;
  readonly facts: PlacementFacts;
  readonly time: Deadlines;
}

export interface PlacementStep {
  readonly state: Readonly<PlacementState>;
  readonly move: LeaderMove | null;
  /** The groups whose active node is lost. Releasing their epochs lets a fenced MASTER activate. */
  readonly lost: readonly string[];
  readonly wakeAtMs: number;
}

export const initialPlacement: Readonly<PlacementState> = {
  leaderSinceMs: never,
  followerSinceMs: never,
  eligibleSinceMs: never,
  waitingSinceMs: never,
  vacantSinceMs: never,
  transferUntilMs: 0,
  attempts: 0,
  pausedUntilMs: 0,
  silentSinceMs: new Map(),
};

const pauseMsMax = 60_000;
const doublingsMax = 6;

/** Decides where leadership goes, and which epochs the leader ends. It is a pure function. */
export function stepPlacement(
  options: PlacementOptions,
  moveLeader: (turn: PlacementTurn) => LeaderMove | null,
  before: Readonly<PlacementState>,
  input: PlacementInput,
  facts: PlacementFacts,
): PlacementStep {
  const [state, time] = [{ ...before }, new Deadlines(facts.nowMs)];
  const turn = { options, state, facts, time };
  if (input.kind === 'transfer') state.transferUntilMs = time.nowMs + options.activity.handoverMs;
  if (input.kind === 'moved' && input.isDone && !input.move.mayReturn) state.attempts = 0;
  else if (input.kind === 'moved') {
    const pauseMs = input.move.pauseMs * 2 ** Math.min(state.attempts, doublingsMax);
    state.pausedUntilMs = time.nowMs + Math.min(pauseMs, pauseMsMax);
    state.attempts += 1;
  }
  observe(turn);
  const wanted = facts.groups.length === 0 ? leadershipToFirewall(turn) : moveLeader(turn);
  const move = wanted !== null && time.hasPassed(state.pausedUntilMs) ? wanted : null;
  const lost = findLost(turn);
  return { state, move, lost, wakeAtMs: time.nextMs };
}

function observe({ state, facts, time }: PlacementTurn): void {
  const { cluster, log, groups } = facts;
  const isLeader = cluster.role === 'leader' && cluster.quorum;
  const isEligible = isLeader && groups.every((group) => group.state.trackValue > 0);
  const isMaster = groups.length > 0 && groups.every(({ vrrp }) => vrrp === 'MASTER');
  const isVacant = groups.every(({ name }) => log.group(name).released);
  state.leaderSinceMs = time.since(isLeader, state.leaderSinceMs);
  state.followerSinceMs = time.since(cluster.role !== 'leader', state.followerSinceMs);
  state.eligibleSinceMs = time.since(isEligible, state.eligibleSinceMs);
  state.waitingSinceMs = time.since(isEligible && !isMaster, state.waitingSinceMs);
  state.vacantSinceMs = time.since(isVacant, state.vacantSinceMs);
  if (isLeader && isMaster) state.attempts = 0;
}

/** The active node of the first group saves a hop by leading. It asks only when both conditions have lasted. */
export function leadershipToSelf(turn: PlacementTurn): LeaderMove | null {
  const { options, state, facts, time } = turn;
  const { role, readiness, keepsEpoch } = facts.groups[0]!.state;
  if (role.name !== 'active' || readiness.name !== 'ready' || keepsEpoch) return null;
  const { leadershipAfterMs } = options.activity;
  const dueMs = Math.max(role.sinceMs, state.followerSinceMs) + leadershipAfterMs;
  if (!time.hasPassed(Math.max(dueMs, state.transferUntilMs))) return null;
  const reason = 'it is the active node';
  return { target: options.node, reason, pauseMs: 2 * leadershipAfterMs, mayReturn: false };
}

/** A witness does not lead. It tries the candidates in turn. */
function leadershipToFirewall({ options, state, facts }: PlacementTurn): LeaderMove | null {
  if (state.leaderSinceMs === never) return null;
  const candidates = heirs(facts.cluster, facts.log, options.node);
  const target = candidates[state.attempts % candidates.length];
  if (target === undefined) return null;
  const pauseMs = options.activity.retryMs;
  return { target, reason: 'a witness does not lead', pauseMs, mayReturn: false };
}

/** A node whose storage has failed answers no Raft message, but still writes. */
function findLost({ options, state, facts, time }: PlacementTurn): readonly string[] {
  const { cluster, log, writtenAtMs } = facts;
  const silent = new Map<string, number>();
  for (const group of state.leaderSinceMs === never ? [] : log.groups()) {
    const active = activeOf(group);
    if (active === null || active === options.node) continue;
    if (cluster.members.some(({ id, reachable }) => id === active && reachable)) continue;
    const sinceMs = state.silentSinceMs.get(group.name) ?? time.nowMs;
    silent.set(group.name, Math.max(sinceMs, writtenAtMs.get(group.name) ?? 0));
  }
  state.silentSinceMs = silent;
  const { holderLostMs } = options.activity;
  return [...silent.keys()].filter((name) => time.hasPassed(silent.get(name)! + holderLostMs));
}
