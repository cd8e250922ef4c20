import type { FlowView } from '../../views/admin-port.ts';
import type { FlowExplanation } from '../../views/coverage.ts';
import type { Health, Problem } from '../../views/health.ts';
import { adviceOn, type LossReason } from '../../views/reasons.ts';
import { pathProblem } from '../facts/path-problem.ts';
import { risksReplicatedFlows } from '../judge/forecast.ts';
import { protectionOf, type UntestedPlace, untestedPlacesOf } from '../protection.ts';
import { differenceKinds } from '../registry/difference-kinds.ts';
import { plainText } from '../report.ts';
import type { FindingsOnPath } from './explain-answers.ts';

/** What the firewalls have answered about one flow. */
export interface FoundFlow {
  readonly flow: FlowView;
  /** Such an entry expires in each kernel at its own time, and may never reach a standby. */
  readonly isClosed: boolean;
  /** Why the active node does not replicate it. */
  readonly reason: LossReason | null;
  /** As the active node has counted them. */
  readonly untested: readonly UntestedPlace[];
  /** Those whose kernels have it. */
  readonly members: readonly string[];
  /** The ready standbys of its active node. */
  readonly standbys: readonly string[];
  /** By firewall. */
  readonly paths: ReadonlyMap<string, FindingsOnPath>;
}

type Loss = Pick<FlowExplanation, 'reason' | 'cause' | 'remedy'>;

/** Only a protected flow is known to survive. */
export function survivalOf(found: FoundFlow, health: Health): FlowExplanation {
  const { flow, members } = found;
  const loss = lossOf(found, health);
  const protection = protectionOf({ ...found, isAtRisk: loss !== null });
  const untested = found.reason === null ? untestedOf(found) : [];
  return {
    flow,
    survives: protection === 'protected',
    protection,
    members,
    ...(loss ?? lackOfProof(found) ?? { reason: null, cause: null, remedy: null }),
    ...(untested.length > 0 && { untested }),
  };
}

function lossOf(found: FoundFlow, health: Health): Loss | null {
  const { flow } = found;
  if (found.reason !== null) return lossBy(found.reason, flow);
  const failure = pathFailureOf(found);
  if (failure !== undefined) return lossBy('path-failed', flow, failure);
  const reason = standbyReason(found, health);
  if (reason === 'no-standby') {
    const elsewhere = health.problems.find(
      (it) => it.code === 'path-failed' && it.member !== flow.node,
    );
    return lossBy(reason, flow, elsewhere);
  }
  if (reason !== null) return lossBy(reason, flow);
  return health.replicatedFlowsSafe ? null : unprovenLossOf(flow, health);
}

function lackOfProof(found: FoundFlow): Loss | null {
  const messages = untestedPlacesOf(found).map(({ message }) => plainText(message));
  if (messages.length === 0) return null;
  return lossBy('path-untested', found.flow, { message: messages.join(' ') });
}

function lossBy(
  reason: LossReason,
  flow: FlowView,
  detail?: { readonly message: string; readonly remedy?: string },
): Loss {
  const { cause, remedy } = adviceOn(reason, flow);
  return {
    reason,
    cause: detail ? `${cause} ${detail.message}` : cause,
    remedy: detail?.remedy ?? remedy,
  };
}

/** A standby that is not ready gets the flow only if there is no other. */
function pathFailureOf({ flow, paths, standbys }: FoundFlow): Problem | undefined {
  for (const [id, findings] of paths) {
    const mayCarry = id === flow.node || standbys.length === 0 || standbys.includes(id);
    const failure = findings?.find(({ state }) => state === 'fails');
    if (mayCarry && failure)
      return pathProblem(id, { ...failure, message: plainText(failure.message) });
  }
  return undefined;
}

/** The active node is left out, because a failover moves the flow away from it. */
function untestedOf({ flow, paths }: FoundFlow): string[] {
  return [...paths]
    .filter(([id]) => id !== flow.node)
    .flatMap(([id, findings]) => {
      if (findings === null) return `${id} reports no path checks.`;
      return findings
        .filter(({ state }) => state === 'untested')
        .map(({ message }) => `${plainText(message)}.`);
    })
    .sort();
}

function standbyReason(found: FoundFlow, health: Health): LossReason | null {
  const { members, standbys, isClosed } = found;
  if (health.trial) return null;
  if (standbys.length === 0 || health.standbys.length === 0) return 'no-standby';
  if (standbys.every((id) => members.includes(id))) return null;
  return isClosed ? 'closed' : 'not-on-standby';
}

/** A risk counts before its alarm is raised, so there may be no problem to name. */
function unprovenLossOf(flow: FlowView, health: Health): Loss {
  const risks = health.problems.filter((it) => risksReplicatedFlows(it) && !it.inProgress);
  const difference = risks.find(mayStopForwarding);
  const risk = difference ?? risks[0] ?? { message: health.summary };
  return lossBy(difference ? 'firewalls-differ' : 'at-risk', flow, risk);
}

function mayStopForwarding({ code }: Problem): boolean {
  return code in differenceKinds || code === 'foreign-queue';
}
