import type { Problem } from '../../views/health.ts';
import type { NodeStatus } from '../../views/status.ts';
import { rowOf } from '../registry/problems.ts';
import { names } from './consequences.ts';

export interface RootProblem {
  readonly problem: Problem;
  /** It, or one of its consequences, puts sessions at risk. */
  readonly risksSessions: boolean;
}

/**
 * The problems that deserve an alert: neither another problem nor planned work explains them.
 * The status still lists the problems of a member under maintenance, because the operator works on them.
 */
export function rootProblemsOf({ node, health }: NodeStatus): RootProblem[] {
  const { problems, planned = [], trial } = health;
  const excused = planned.filter(({ kind }) => kind === 'maintenance').map(({ member }) => member);
  // With its cables pulled, this node would report all the others.
  if (excused.includes(node)) return [];
  return problems.flatMap((problem, at) => {
    const isExplained = problem.inProgress || problem.consequenceOf !== undefined;
    if (isExplained || excused.some((member) => isAbout(problem, member))) return [];
    const family = [problem, ...problems.filter(({ consequenceOf }) => consequenceOf === at)];
    return { problem, risksSessions: !trial && family.some((it) => rowOf(it).risksSessions) };
  });
}

/** A difference names all members, but is about the one that stands alone. */
function isAbout(problem: Problem, member: string | null): boolean {
  const { sides } = problem;
  if (sides === undefined) return names(problem, member);
  return sides.some((side) => side.length === 1 && side[0] === member);
}
