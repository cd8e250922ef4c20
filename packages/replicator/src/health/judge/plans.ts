import type { PlannedChange, Problem } from '../../views/health.ts';
import type { BareStatus } from '../../views/status.ts';
import type { Plan } from '../facts/cluster-facts.ts';
import { isLost } from '../facts/quorum.ts';
import { briefMs, type Expected, planKinds } from '../registry/plan-kinds.ts';
import { isAmong } from '../registry/problems.ts';
import { trialRemedy } from '../trial.ts';
import { names } from './consequences.ts';

export interface TimedPlan extends Plan {
  readonly sinceMs: number;
  readonly isReported: boolean;
  readonly reportedAtMs: number;
  readonly endMs: number;
}

export function isSamePlan(left: Plan, right: Plan | null): boolean {
  return left.kind === right?.kind && left.member === right.member;
}

/** The operator decides how long it lasts. */
export function isOpenEnded({ kind }: Plan): boolean {
  return planKinds[kind].limitMs === Number.POSITIVE_INFINITY;
}

/** The plans in the order of the registry. An overdue one stays while it is reported, so that its time does not start again. */
export function advancePlans(
  before: readonly TimedPlan[],
  reported: readonly Plan[],
  nowMs: number,
): TimedPlan[] {
  const current = reported.map((plan): TimedPlan => {
    const sinceMs = before.find((it) => it.isReported && isSamePlan(it, plan))?.sinceMs ?? nowMs;
    return {
      ...plan,
      sinceMs,
      isReported: true,
      reportedAtMs: nowMs,
      endMs: plan.deadlineMs ?? sinceMs + planKinds[plan.kind].limitMs,
    };
  });
  const isReplaced = ({ kind, member }: Plan): boolean =>
    reported.some(
      (it) => it.member === member && [kind, planKinds[kind].endsWith].includes(it.kind),
    );
  const settling = before
    .filter((plan) => !isReplaced(plan))
    .map((plan) => {
      const endMs = Math.min(plan.endMs, nowMs + planKinds[plan.kind].settleMs);
      return { ...plan, isReported: false, endMs };
    })
    .filter(({ endMs }) => nowMs < endMs);
  const order = Object.keys(planKinds);
  return [...current, ...settling].sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
}

/** @param ageMs Of the problem. It has a limit of its own, or a daemon that keeps restarting would never raise an alarm. */
export function explains(
  plan: TimedPlan,
  problem: Problem,
  ageMs: number,
  status: BareStatus,
  nowMs: number,
): boolean {
  const { expects, limitMs } = planKinds[plan.kind];
  return expects.some(
    (it) =>
      ageMs < (it.isBrief ? briefMs : limitMs) &&
      (!it.settlesBriefly || nowMs - plan.reportedAtMs < briefMs) &&
      isAmong(problem, it.codes, it.reasons) &&
      isInScope(it, plan, problem, status),
  );
}

function isInScope({ of }: Expected, plan: Plan, problem: Problem, status: BareStatus): boolean {
  const { member } = problem;
  switch (of) {
    case 'any':
      return true;
    case 'same-member':
      return member === plan.member;
    case 'named-member':
      return names(problem, plan.member);
    case 'only-lost-member': {
      const lost = status.members.filter(isLost);
      return lost.length === 1 && lost[0]!.id === plan.member;
    }
    case 'own-view':
      return plan.member === status.node;
    case 'unseen-member':
      return (
        plan.member === status.node &&
        status.members.some((it) => it.id === member && it.lastContactMs === null)
      );
  }
}

export function viewPlan(
  { kind, member, endMs }: TimedPlan,
  status: BareStatus,
  nowMs: number,
): PlannedChange {
  const nextStep = kind === 'trial-step' ? trialRemedy(status) : null;
  return {
    kind,
    member,
    message: [planKinds[kind].describe(member), nextStep].filter(Boolean).join(' '),
    remainingMs: Number.isFinite(endMs) ? Math.max(0, Math.round(endMs - nowMs)) : null,
  };
}
