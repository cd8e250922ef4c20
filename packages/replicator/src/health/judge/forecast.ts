import type { Health, Problem } from '../../views/health.ts';
import type { Facts } from '../facts/cluster-facts.ts';
import { isLost } from '../facts/quorum.ts';
import { rowOf } from '../registry/problems.ts';
import { isInTrial } from '../trial.ts';
import { riskOf } from './risk.ts';

/** Flows that are not replicated are known one by one. Every other risk may concern any flow. */
export function risksReplicatedFlows(problem: Problem): boolean {
  return rowOf(problem).risksSessions === true && problem.code !== 'flows-not-replicated';
}

/** The verdict on the replicated flows alone. Every share and every answer of `explain` rests on it. */
export function forecastOf(facts: Facts): Pick<Health, 'replicatedFlowsSafe' | 'trial'> {
  const { status, traffic, problems } = facts;
  const risks = problems.filter(risksReplicatedFlows);
  if (isInTrial(status)) {
    return { trial: true, replicatedFlowsSafe: risks.length === 0 && wouldHaveStandby(facts) };
  }
  return { replicatedFlowsSafe: riskOf(traffic.groups, status, risks) === null };
}

/** In a trial no firewall is ready, and none has a proof. */
function wouldHaveStandby({ status, problems }: Facts): boolean {
  const firewalls = status.members.filter(({ witness }) => !witness);
  const isBlocked = problems.some((it) => rowOf(it).blocksTakeover);
  return firewalls.length > 1 && !firewalls.some(isLost) && !isBlocked;
}
