import type { Health, PlannedChange, Problem } from '../../views/health.ts';
import type { BareStatus } from '../../views/status.ts';
import { type Evidence, type Facts, factsOf } from '../facts/cluster-facts.ts';
import { protectionOf } from '../protection.ts';
import { rowOf } from '../registry/problems.ts';
import { outageTexts, summaryOf } from '../summary.ts';
import { trialSummary } from '../trial.ts';
import { type Track, trackProblems, unresolvedTracks } from './alarms.ts';
import { withConsequences } from './consequences.ts';
import { forecastOf } from './forecast.ts';
import { advancePlans, isSamePlan, type TimedPlan, viewPlan } from './plans.ts';
import { riskOf } from './risk.ts';

/** All that one judgement passes on to the next. */
export interface HealthMemory {
  readonly tracks: readonly Track[];
  readonly plans: readonly TimedPlan[];
}

export interface Judgement {
  readonly memory: HealthMemory;
  readonly health: Health;
}

export const emptyMemory: HealthMemory = { tracks: [], plans: [] };

/**
 * Decides the verdict, and which problems are shown with which severity and cause. It is a pure function.
 * The verdict counts every fact at once. Only an alarm waits: for `showAfterMs`, or for the deadline of a plan.
 */
export function judge(memory: HealthMemory, facts: Facts, nowMs: number): Judgement {
  const { status } = facts;
  const plans = advancePlans(memory.plans, facts.plans, nowMs);
  const present = trackProblems(memory.tracks, facts.problems, plans, status, nowMs);
  const unresolved = unresolvedTracks(memory.tracks, present, status, nowMs);
  const kept = unresolved.filter((it) => nowMs - it.seenMs < (rowOf(it.problem).keepMs ?? 0));
  const tracks = [...kept, ...present];
  const inProgress = present.filter(({ plan }) => plan !== null);
  const announced = plans.filter((it) => it.isReported && it.deadlineMs !== undefined);
  const shownPlans = [...announced, ...inProgress.flatMap(({ plan }) => plan ?? [])].filter(
    (plan, at, all) => all.findIndex((it) => isSamePlan(it, plan)) === at,
  );
  const isShown = (plan: TimedPlan): boolean => shownPlans.some((it) => isSamePlan(it, plan));
  const health = healthFrom(
    { ...facts, problems: problemsOf(tracks) },
    problemsOf(tracks.filter(({ alarm }) => alarm !== null)),
    problemsOf(inProgress),
    shownPlans.map((plan) => viewPlan(plan, status, nowMs)),
  );
  // A change that has gone well must not excuse the next fault.
  const isAtRisk = health.protection === 'unprotected';
  const unfinished = plans.filter((it) => it.isReported || isShown(it) || isAtRisk);
  return { memory: { tracks: [...present, ...unresolved], plans: unfinished }, health };
}

/** The health as it is judged once the facts have lasted, and no change is planned. It is a pure function. */
export function healthOf(status: BareStatus, evidence: Evidence): Health {
  const facts = factsOf(status, evidence);
  return healthFrom(
    facts,
    facts.problems.filter((it) => !rowOf(it).isAwaited),
    [],
    [],
  );
}

function problemsOf(tracks: readonly Track[]): Problem[] {
  return tracks.map(({ problem }) => problem);
}

function healthFrom(
  facts: Facts,
  alarms: readonly Problem[],
  inProgress: readonly Problem[],
  planned: readonly PlannedChange[],
): Health {
  const { status, advice, traffic } = facts;
  const errors = alarms.filter(({ severity }) => severity === 'error');
  const warnings = alarms.filter(({ severity }) => severity !== 'error');
  const problems = [
    ...withConsequences([...errors, ...warnings], status),
    ...withConsequences(inProgress, status, alarms.length).map(
      (it): Problem => ({ ...it, severity: 'warning', inProgress: true }),
    ),
  ];
  const risk = riskOf(traffic.groups, status, facts.problems);
  const standbys = [...new Set(traffic.shown.flatMap((it) => it.standbys))];
  const untested = status.coverage?.untested ?? [];
  const protection = protectionOf({ isAtRisk: risk !== null, untested, standbys });
  const summary =
    trialSummary(status, traffic.carriers) ??
    summaryOf(traffic.shown, status, risk, traffic.isRouted ? traffic.carriers : []);
  return {
    severity: problems[0]?.severity ?? 'ok',
    summary: [summary, ...outageTexts(errors, traffic.carriers)].join(' '),
    sessionsSafe: protection === 'protected',
    protection,
    ...forecastOf(facts),
    carriers: traffic.carriers,
    standbys,
    problems,
    ...(planned.length > 0 && { planned }),
    ...(advice.length > 0 && { advice }),
  };
}
