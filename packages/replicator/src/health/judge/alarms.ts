import type { Problem } from '../../views/health.ts';
import type { BareStatus } from '../../views/status.ts';
import { isLost } from '../facts/quorum.ts';
import { momentMs } from '../registry/problem-kind.ts';
import { rowOf } from '../registry/problems.ts';
import { causeOf, names, withConsequences } from './consequences.ts';
import { explains, isOpenEnded, type TimedPlan } from './plans.ts';

/** A problem over time. */
export interface Track {
  /** As it was last seen. */
  readonly problem: Problem;
  readonly sinceMs: number;
  readonly seenMs: number;
  /** Since when it has had its present code. */
  readonly codeSinceMs: number;
  /** Its alarm waits from then: its start, or the last time that a plan explained it. */
  readonly unexplainedSinceMs: number;
  /** It is shown as in progress under this plan. */
  readonly plan: TimedPlan | null;
  /** The problem as it was when its alarm was raised. Without an alarm or a plan, it is not shown yet. */
  readonly alarm: Problem | null;
}

/** A lost member is one problem, whose code may change. */
export function alarmKey(problem: Problem): string {
  return `${rowOf(problem).isConnection ? 'connection' : problem.code} ${problem.member}`;
}

/** One track for each problem, in their order. */
export function trackProblems(
  before: readonly Track[],
  problems: readonly Problem[],
  plans: readonly TimedPlan[],
  status: BareStatus,
  nowMs: number,
): Track[] {
  const tracks = withConsequences(problems, status).map(({ consequenceOf }, at) => {
    const problem = problems[at]!;
    const last = lastTrackOf(problem, before) ?? newTrack(problem, nowMs);
    // A plan with a deadline does not silence an alarm that was raised before it.
    const plan = plans
      .filter((it) => nowMs < it.endMs && (last.alarm === null || isOpenEnded(it)))
      .find((it) => explains(it, problem, nowMs - last.sinceMs, status, nowMs));
    // An effect is not shown before its cause.
    const cause = problems[consequenceOf ?? at]!;
    const waitMs = Math.max(...[problem, cause].map((it) => rowOf(it).showAfterMs ?? 0));
    return nextTrack(last, problem, plan ?? null, waitMs, nowMs);
  });
  return withUnplannedEffects(tracks, status);
}

/** Several problems may have the same key, such as two settings that differ. */
function lastTrackOf(problem: Problem, before: readonly Track[]): Track | undefined {
  const key = alarmKey(problem);
  const alike = before.filter((it) => alarmKey(it.problem) === key);
  return alike.find((it) => it.problem.reason === problem.reason) ?? alike[0];
}

function newTrack(problem: Problem, nowMs: number): Track {
  return {
    problem,
    sinceMs: nowMs,
    seenMs: nowMs,
    codeSinceMs: nowMs,
    unexplainedSinceMs: nowMs,
    plan: null,
    alarm: null,
  };
}

function nextTrack(
  last: Track,
  problem: Problem,
  plan: TimedPlan | null,
  waitMs: number,
  nowMs: number,
): Track {
  const codeSinceMs = last.problem.code === problem.code ? last.codeSinceMs : nowMs;
  const track = { ...last, problem, codeSinceMs, seenMs: nowMs };
  if (plan !== null) {
    // The time of a drain does not count against the restart that follows it.
    const sinceMs = isOpenEnded(plan) ? nowMs : last.sinceMs;
    return { ...track, sinceMs, unexplainedSinceMs: nowMs, plan, alarm: null };
  }
  const isDue =
    last.alarm === null
      ? nowMs - last.unexplainedSinceMs >= waitMs
      : last.alarm.code !== problem.code && nowMs - codeSinceMs >= momentMs;
  return isDue ? { ...track, plan: null, alarm: problem } : track;
}

/** With one standby drained and the other one dead, the lack of a standby is not planned. */
function withUnplannedEffects(tracks: Track[], status: BareStatus): Track[] {
  const faults = tracks.filter(({ alarm }) => alarm !== null).map(({ problem }) => problem);
  const at = tracks.findIndex(
    ({ plan, problem }) => plan !== null && causeOf(problem, faults, status),
  );
  const effect = tracks[at];
  if (effect === undefined) return tracks;
  return withUnplannedEffects(
    tracks.with(at, { ...effect, plan: null, alarm: effect.problem }),
    status,
  );
}

/** The alarms whose problem is absent, but may not be over: it has only just gone, or this node cannot see it now. */
export function unresolvedTracks(
  before: readonly Track[],
  present: readonly Track[],
  { members, quorum }: BareStatus,
  nowMs: number,
): Track[] {
  const keys = new Set(present.map(({ problem }) => alarmKey(problem)));
  return before.filter(({ problem, alarm, seenMs }) => {
    if (alarm === null || keys.has(alarmKey(problem))) return false;
    const { needsQuorum, keepMs = 0 } = rowOf(problem);
    const isHidden =
      (needsQuorum && !quorum) || members.some((it) => names(problem, it.id) && isLost(it));
    return isHidden || nowMs - seenMs < keepMs + momentMs;
  });
}
