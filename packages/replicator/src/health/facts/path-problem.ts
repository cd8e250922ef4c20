import type { Problem } from '../../views/health.ts';
import type { PathFinding } from '../path-checks/findings.ts';
import { problem } from '../registry/problems.ts';

export function pathProblem(member: string, { message, subject, rejected }: PathFinding): Problem {
  return problem('path-failed', member, `${message}.`, { reason: rejected ? 'rejected' : subject });
}
