import { risksReplicatedFlows } from '../health/judge/forecast.ts';
import { differenceKinds } from '../health/registry/difference-kinds.ts';
import type { FlowView } from '../views/admin-port.ts';
import type { FlowExplanation } from '../views/coverage.ts';
import type { Health, Problem } from '../views/health.ts';
import { adviceOn, type LossReason } from '../views/reasons.ts';

/** What the firewalls have answered about one flow. */
export interface FoundFlow {
  readonly flow: FlowView;
  /** Why the active node does not replicate it. */
  readonly reason: LossReason | null;
  /** Those whose kernels have it. */
  readonly members: readonly string[];
  /** The ready standbys of its active node. */
  readonly standbys: readonly string[];
}

/** A flow survives if it has no reason of its own against that, and the verdict has none. */
export function survivalOf(found: FoundFlow, health: Health): FlowExplanation {
  const { flow, members } = found;
  const reason = found.reason ?? standbyReason(found, health);
  if (reason !== null) return { flow, survives: false, members, reason, ...adviceOn(reason, flow) };
  if (!health.replicatedFlowsSafe) {
    return { flow, survives: false, members, ...doubtOf(flow, health) };
  }
  return { flow, survives: true, members, reason: null, cause: null, remedy: null };
}

function standbyReason({ members, standbys }: FoundFlow, health: Health): LossReason | null {
  if (health.trial) return null;
  if (standbys.length === 0 || health.standbys.length === 0) return 'no-standby';
  return standbys.every((id) => members.includes(id)) ? null : 'not-on-standby';
}

/** A risk counts before its alarm is raised, so there may be no problem to name. */
function doubtOf(
  flow: FlowView,
  health: Health,
): Pick<FlowExplanation, 'reason' | 'cause' | 'remedy'> {
  const risks = health.problems.filter((it) => risksReplicatedFlows(it) && !it.inProgress);
  const difference = risks.find(mayStopForwarding);
  const risk = difference ?? risks[0];
  const reason = difference ? 'firewalls-differ' : 'at-risk';
  const { cause, remedy } = adviceOn(reason, flow);
  return {
    reason,
    cause: `${cause} ${risk?.message ?? health.summary}`,
    remedy: risk?.remedy ?? remedy,
  };
}

function mayStopForwarding({ code }: Problem): boolean {
  return code in differenceKinds || code === 'foreign-queue';
}
