import { type HealthProblem, type NodeStatus, protectionText } from '@raftwall/admin-api/client';
import { checkOf, type Finding, failed, ok, rowOf } from '@raftwall/daemon/host-checks';

/**
 * Joins the findings of `doctor` with the health of the daemon. A fact that both have is listed once, in the words of `doctor`.
 * A fact that a planned change explains is left to the line of that change.
 *
 * @param node The member whose machine was checked.
 */
export function withHealth(
  findings: readonly Finding[],
  status: NodeStatus,
  node: string | undefined,
): Finding[] {
  const { problems } = status.health;
  const inProgress = problems.filter((it) => it.inProgress);
  const kept = findings.filter((finding) => !inProgress.some((it) => isSame(it, finding, node)));
  const added = problems.filter(
    (problem) => !problem.inProgress && !kept.some((it) => isSame(problem, it, node)),
  );
  const passed = passedChecks(status).filter(
    ({ check }) => !problems.some((it) => checkOf(it) === check),
  );
  const causesFirst = added.toSorted(
    (a, b) => Number(a.consequenceOf !== undefined) - Number(b.consequenceOf !== undefined),
  );
  return [...kept, ...passed, ...causesFirst.map(findingOf), ...verdictChecks(status)];
}

/** Sessions are not protected, and neither a problem, a planned change nor a trial gives the reason. */
export function hasUnexplainedRisk({ health, trial }: NodeStatus): boolean {
  if (health.sessionsSafe || health.protection === 'unproven') return false;
  if (trial || health.planned !== undefined) return false;
  return !health.problems.some((it) => rowOf(it).risksSessions);
}

/** A problem without a reason stands for every reason of its code, unless it has a check of its own. */
function isSame(problem: HealthProblem, finding: Finding, node: string | undefined): boolean {
  if (problem.code !== finding.code || ![node, null].includes(problem.member)) return false;
  if (problem.reason !== undefined) return problem.reason === finding.reason;
  return [undefined, finding.check].includes(rowOf(problem).check);
}

/** From the status itself, because the alarm of a problem may still wait. */
function passedChecks({
  node,
  witness,
  ready,
  quorum,
  members,
  flows,
  flowsMax,
}: NodeStatus): Finding[] {
  const voters = members.filter(({ role }) => role !== 'learner').length;
  return [
    ...(ready || witness
      ? [ok('daemon.ready', `${node} is ${witness ? 'a witness' : 'ready'}`)]
      : []),
    ...(quorum ? [ok('daemon.quorum', 'a majority of the members is reachable')] : []),
    ok('cluster.members', `${members.length} members, ${voters} voters`),
    ok('cluster.table-limit', `the table has ${flows} of at most ${flowsMax} flows`),
  ];
}

function verdictChecks(status: NodeStatus): Finding[] {
  const { planned, summary } = status.health;
  if (planned !== undefined) {
    const verdict = protectionText(status.health);
    const found = [...planned.map(({ message }) => message), verdict].join(' ');
    return [failed('change-in-progress', null, { found })];
  }
  return hasUnexplainedRisk(status)
    ? [failed('sessions-unprotected', null, { found: summary })]
    : [];
}

function findingOf(problem: HealthProblem): Finding {
  const { code, reason, severity, message, cause, remedy } = problem;
  const fact = { code, ...(reason !== undefined && { reason }) };
  return { check: checkOf(problem), ...fact, severity, found: message, meaning: cause, remedy };
}
