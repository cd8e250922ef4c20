/**
 * The state machine of chosen moves, one on each node. It runs on the origin, which knows the traffic from before the move. The
 * replicator's README has its diagram.
 *
 * Invariants:
 * - A firewall takes part in one move or one change of the rules at a time.
 * - Every request gets exactly one `finish`.
 * - Traffic moves only after a check, and moves again only if the rule asks for another try.
 * - Every state ends: by the result of its effect, or at its `untilMs`.
 *
 * Example: `transfer` to fw2 is checked, sampled and moved. The one UDP client stops on fw2, so the traffic returns, and the client resumes.
 * One host may be chance, so the move goes to `checking` again. In the second try the client goes on, and the move has passed.
 */
import { noFindings } from '../judge/rule.ts';
import { type MoveRequest, rulesOf } from './kinds.ts';
import type {
  Activity,
  Move,
  MoveEffect,
  MoveFacts,
  MoveInput,
  MoveOutcome,
  MoveState,
  Refusal,
  StepResult,
} from './state.ts';

export const initialMoveState: MoveState = {
  activity: { name: 'idle' },
  queue: [],
  waitingRules: null,
};

/** A target is free again if its origin is silent for this long. */
const reservationMs = 10_000;
/** The member that changes the rules has died by then. */
const rulesMsMax = 120_000;
const turnMsMax = 120_000;
/** Beside one command, each traffic group may have a failback. */
const queueMax = 64;
const triesMax = 3;

const effectOf = {
  checking: 'check',
  sampling: 'sample',
  moving: 'move',
  judging: 'judge',
  returning: 'return',
} as const;

const refusals = {
  busy: { code: 'busy', message: 'another move is under way; try again in a few seconds' },
  undrained: { code: 'transfer-failed', message: 'the drain was taken back before it began' },
  stopping: { code: 'transfer-failed', message: 'raftwalld stops, so the move was given up' },
} as const satisfies Record<string, Refusal>;

interface Turn {
  readonly state: { -readonly [Key in keyof MoveState]: MoveState[Key] };
  readonly facts: MoveFacts;
  readonly effects: MoveEffect[];
}

export interface MoveStep {
  readonly state: MoveState;
  readonly effects: readonly MoveEffect[];
}

/** It is a pure function. While the state is not idle or a move waits, it needs regular ticks. */
export function stepMove(state: MoveState, input: MoveInput, facts: MoveFacts): MoveStep {
  const turn: Turn = { state: { ...state }, facts, effects: [] };
  expire(turn);
  handle(turn, input);
  if (turn.state.activity.name === 'idle') beginNext(turn);
  return { state: turn.state, effects: turn.effects };
}

function moveOf(activity: Activity): Move | null {
  return 'move' in activity ? activity.move : null;
}

/** The id of whatever has this firewall now. */
export function holderOf(activity: Activity): string | null {
  return 'id' in activity ? activity.id : (moveOf(activity)?.request.id ?? null);
}

function expire(turn: Turn): void {
  const { state, facts } = turn;
  if ('untilMs' in state.activity && facts.nowMs >= state.activity.untilMs)
    state.activity = { name: 'idle' };
  dropWaiting(turn, (move) => facts.nowMs >= move.deadlineMs, refusals.busy);
}

function handle(turn: Turn, input: MoveInput): void {
  const { state, facts } = turn;
  const { activity } = state;
  const move = moveOf(activity);
  switch (input.kind) {
    case 'request':
      accept(turn, input.request);
      break;
    case 'reserve':
      if (activity.name === 'idle' || (activity.name === 'targeted' && activity.id === input.id))
        state.activity = { name: 'targeted', id: input.id, untilMs: facts.nowMs + reservationMs };
      break;
    case 'change-rules':
      // The members make one change at a time, so an earlier one has been given up.
      if (activity.name === 'changing-rules') state.activity = { name: 'idle' };
      state.waitingRules = input.id;
      break;
    case 'release':
      if (state.waitingRules === input.id) state.waitingRules = null;
      if ('id' in activity && activity.id === input.id) state.activity = { name: 'idle' };
      break;
    case 'undrain':
      dropWaiting(turn, isDrain, refusals.undrained);
      if ('move' in activity && isDrain(activity.move))
        state.activity = { ...activity, move: { ...activity.move, isCancelled: true } };
      break;
    case 'tick':
      break;
    default:
      // A move that was given up may still deliver a result.
      if (move?.request.id === input.id) advance(turn, move, input);
  }
}

function accept(turn: Turn, request: MoveRequest): void {
  const { state, facts } = turn;
  const move: Move = {
    request,
    plan: { targets: [], groups: [] },
    tries: 1,
    findings: noFindings,
    isCancelled: false,
    deadlineMs: facts.nowMs + turnMsMax,
  };
  const running = moveOf(state.activity);
  if (rulesOf(request).turn === 'at-once') {
    if (running !== null) finish(turn, running, { refusal: refusals.stopping });
    dropWaiting(turn, () => true, refusals.stopping);
    enter(turn, 'checking', move);
  } else if (hasRoomFor(state, request)) state.queue = [...state.queue, { move, dueMs: 0 }];
  else turn.effects.push({ kind: 'finish', move, outcome: { refusal: refusals.busy } });
}

function hasRoomFor({ activity, queue }: MoveState, request: MoveRequest): boolean {
  const others = [moveOf(activity) ?? [], queue.map(({ move }) => move)].flat();
  const turns = others.map((it) => rulesOf(it.request).turn);
  if (turns.includes('at-once') || queue.length >= queueMax) return false;
  const { turn } = rulesOf(request);
  if (turn === 'if-idle') return activity.name === 'idle' && queue.length === 0;
  // The operator of a forced move gets the answer as soon as the traffic has moved, and the judgement goes on.
  const isUnderWay = activity.name === 'moving' || activity.name === 'judging';
  const isAnswered = isUnderWay && activity.move.request.isForced === true;
  const commands = turns.filter((it) => it === 'command').length - Number(isAnswered);
  return turn !== 'command' || commands === 0;
}

function beginNext(turn: Turn): void {
  const { state, facts } = turn;
  if (state.waitingRules !== null) {
    const untilMs = facts.nowMs + rulesMsMax;
    state.activity = { name: 'changing-rules', id: state.waitingRules, untilMs };
    state.waitingRules = null;
    return;
  }
  const next = state.queue.find(({ dueMs }) => dueMs <= facts.nowMs);
  if (next === undefined) return;
  state.queue = state.queue.filter((it) => it !== next);
  enter(turn, 'checking', next.move);
}

function advance(turn: Turn, move: Move, result: StepResult): void {
  const { state, facts } = turn;
  const { isJudged, undo } = rulesOf(move.request);
  const isWatched = ({ plan }: Move): boolean => isJudged && plan.groups.length > 0;
  const hasBegun = state.activity.name !== 'checking' && state.activity.name !== 'sampling';
  if (move.isCancelled && !hasBegun) {
    finish(turn, move, { refusal: refusals.undrained });
    return;
  }
  switch (result.kind) {
    case 'refused':
      finish(turn, move, { refusal: result.refusal });
      break;
    case 'target-busy':
      state.activity = { name: 'idle' };
      state.queue = [...state.queue, { move, dueMs: facts.nowMs + facts.retryMs }];
      turn.effects.push({ kind: 'pause', move });
      break;
    case 'checked': {
      const checked = { ...move, plan: result.plan };
      enter(turn, isWatched(checked) ? 'sampling' : 'moving', checked);
      break;
    }
    case 'sampled':
      enter(turn, 'moving', move);
      break;
    case 'moved':
      if (isWatched(move)) enter(turn, 'judging', move);
      else finish(turn, move, {});
      break;
    case 'judged': {
      const { stops, conclusion, refusal } = result;
      const isUndone =
        undo === 'any-stop' ? stops !== 'nothing' : undo === 'total-stop' && stops === 'all';
      if (isUndone || move.request.alwaysReturns) enter(turn, 'returning', move);
      else finish(turn, move, { conclusion, refusal });
      break;
    }
    case 'returned': {
      const { conclusion, returnError } = result;
      const hasReturned = returnError === undefined;
      const findings = conclusion?.nextTry;
      if (findings && hasReturned && undo === 'any-stop' && move.tries < triesMax)
        enter(turn, 'checking', { ...move, findings, tries: move.tries + 1 });
      else finish(turn, move, { conclusion, hasReturned, returnError });
    }
  }
}

function enter({ state, effects }: Turn, name: keyof typeof effectOf, move: Move): void {
  state.activity = { name, move };
  effects.push({ kind: effectOf[name], move });
}

function finish({ state, effects }: Turn, move: Move, outcome: MoveOutcome): void {
  state.activity = { name: 'idle' };
  effects.push({ kind: 'finish', move, outcome });
}

function dropWaiting(turn: Turn, isDropped: (move: Move) => boolean, refusal: Refusal): void {
  const { state, effects } = turn;
  const dropped = state.queue.filter(({ move }) => isDropped(move));
  state.queue = state.queue.filter((it) => !dropped.includes(it));
  for (const { move } of dropped) effects.push({ kind: 'finish', move, outcome: { refusal } });
}

function isDrain({ request }: Move): boolean {
  return request.kind === 'drain' || request.kind === 'removal';
}
