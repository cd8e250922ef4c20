import { pathProblem } from '../../health/facts/path-problem.ts';
import { distinct } from '../../health/path-checks/findings.ts';
import { problem } from '../../health/registry/problems.ts';
import type { TrafficReport } from '../../operator/member/administered-node.ts';
import type { Problem } from '../../views/health.ts';
import type { Firewall } from '../firewall/firewall.ts';
import { steeringProblems } from './steering-report.ts';

const pathProblemsMax = 4;

/** What a firewall reports of the packets that pass it. */
export function trafficReportOf(firewall: Firewall): TrafficReport {
  const { forwards, packetsPerSecond } = firewall.meter;
  const flows = firewall.groups.reduce((sum, { parts }) => sum + parts.carried.tcpFlows, 0);
  const asymmetric = firewall.options.replication?.asymmetric ?? false;
  const steering = firewall.context.steering();
  const problems = steering
    ? steeringProblems(firewall.options.node, steering)
    : asymmetryProblems(firewall);
  const { hook, options } = firewall;
  problems.push(...pathProblems(firewall), ...moveProblems(firewall));
  if (hook?.failure) problems.push(problem('failover-hook-failed', options.node, hook.failure));
  if (hook?.isPending) {
    const text = `${options.node} is the active node, but its hook has not finished moving the traffic.`;
    problems.push(problem('failover-hook-pending', options.node, text));
  }
  return {
    hasVips: hook?.hasVips ?? undefined,
    traffic: { forwards, packetsPerSecond, tcpFlows: forwards ? flows : 0 },
    asymmetric,
    problems,
  };
}

function pathProblems({ groups, options }: Firewall): Problem[] {
  const failures = distinct(groups.flatMap(({ pathChecks }) => pathChecks?.failures ?? []));
  // An interface that fails takes its routes along.
  const dead = failures.filter((it) => it.subject === 'interface');
  return failures
    .filter((it) => dead.includes(it) || !dead.some((other) => other.interface === it.interface))
    .slice(0, pathProblemsMax)
    .map((it) => pathProblem(options.node, it));
}

/** A standby on which most traffic has failed gives that as its not-ready reason instead. */
function moveProblems({ context, groups, options: { node } }: Firewall): Problem[] {
  const { blame = 'none', message } = context.moveBlockers?.bar ?? {};
  const isMaster = groups.some(({ activity }) => activity.mastering);
  if (blame === 'none' || (blame === 'most' && !isMaster)) return [];
  const role = isMaster ? 'has the traffic' : 'remains a standby';
  const text = `${node} ${role}, although the last move to it has failed. ${message}`;
  return [problem('move-failed', node, text)];
}

function asymmetryProblems({
  options: { node, replication },
  asymmetry,
  groups,
  meter,
}: Firewall): Problem[] {
  const { found } = asymmetry;
  const unset = 'but replication.asymmetric is not set';
  if (found?.hasGroup === false) {
    const text = `Requests pass ${found.requestsVia} and their replies reach ${node}, but no traffic group selects them. Example: ${found.example}.`;
    return [problem('asymmetric-ungrouped', node, text)];
  }
  if (replication?.asymmetric) return [];
  if (found !== null) {
    const text = `Traffic is asymmetric: requests pass ${found.requestsVia} and their replies reach ${node}, ${unset}. Example: ${found.example}.`;
    return [problem('asymmetric-traffic', node, text)];
  }
  const [oneWay] = groups.flatMap(({ parts }) => parts.carried.oneWay ?? []);
  if (oneWay === undefined || !meter.forwards) return [];
  const text = `${node} forwards only the ${oneWay.isReply ? 'reply' : 'original'} direction of established connections, ${unset}. Example: ${oneWay.example}.`;
  return [problem('asymmetric-connections', node, text)];
}
