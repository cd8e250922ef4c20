import { listText } from '../../base/wording.ts';
import type { PlanKind, Problem } from '../../views/health.ts';
import type { BareStatus, MemberStatus } from '../../views/status.ts';
import { unintendedReasons } from '../registry/flow-kinds.ts';
import { problem, rowOf } from '../registry/problems.ts';
import { plainText, type Report } from '../report.ts';
import type { GroupTraffic } from '../summary.ts';
import { isInTrial, trialRemedy } from '../trial.ts';
import { withLinkAsCause } from './hidden-master.ts';
import { pairAdvice } from './pair.ts';
import { priorityProblems } from './priority-problems.ts';
import { isSilent, quorumProblems } from './quorum.ts';
import { type Traffic, trafficOf } from './traffic.ts';

/** What the status itself does not show. */
export interface Evidence {
  /** Of this node and the reachable members, by id. */
  readonly reports: ReadonlyMap<string, Report>;
  /** One for each member with a `connectionError`. */
  readonly connections: readonly Problem[];
  /** Earlier problems that still count, such as those of unreachable members. */
  readonly lasting?: readonly Problem[];
  /** From the comparison of the members. */
  readonly differences?: readonly Problem[] | undefined;
  /** From the last reports of the members that have gone since the last check. */
  readonly lastPlans?: readonly Plan[];
  /** The work that members have announced, also those that are down for it. */
  readonly maintenance?: readonly Plan[];
  /** The log has a planned move of the traffic that is not complete. */
  readonly isMoving?: boolean;
}

/** A planned change that a member reports now. */
export interface Plan {
  readonly kind: PlanKind;
  /** null for the cluster. */
  readonly member: string | null;
  /** Monotonic. Only where the operator has set it. */
  readonly deadlineMs?: number;
}

/** All that the judge gets. Nothing in it is delayed. */
export interface Facts {
  readonly status: BareStatus;
  readonly traffic: Traffic;
  readonly problems: readonly Problem[];
  readonly advice: readonly Problem[];
  readonly plans: readonly Plan[];
}

const tableShareMax = 0.85;
/** Of the forwarded flows. If more are not replicated, and the operator has not excluded them, sessions are at risk. */
const unreplicatedShareMax = 0.01;

/** Adds the facts that the status shows to those of the checks. It is a pure function. */
export function factsOf(status: BareStatus, evidence: Evidence): Facts {
  const traffic = trafficOf(status, evidence.reports);
  const { groups, owners, able } = traffic;
  const hiddenMasters = [...new Set(groups.flatMap((it) => it.hiddenMasters ?? []))];
  const found = [
    ...quorumProblems(status, evidence.connections, hiddenMasters),
    ...evidence.connections.map((it) => withLinkAsCause(it, hiddenMasters)),
    ...(evidence.lasting ?? []),
    ...groups.flatMap((group) => groupProblems(group, status)),
    ...(owners && status.quorum ? ownerProblems(owners) : []),
    ...proofProblems(status, able),
    ...[...evidence.reports.values()].flatMap(({ problems }) => problems),
    ...mismatchProblems(status, evidence),
    ...readinessProblems(status, evidence),
    ...(evidence.differences ?? []),
    ...priorityProblems(status),
    ...capacityProblems(status),
    ...coverageProblems(status),
    ...unprovenProblems(status),
    ...pairAdvice(status),
  ];
  // Halfway out of a trial, the usual remedies would have the operator edit what the next command sets.
  const remedy = trialRemedy(status);
  const problems = found
    .filter((it) => !rowOf(it).isAdvice)
    .map((it) => (remedy !== null && it.reason === 'trial' ? { ...it, remedy } : it));
  const advice = found.filter((it) => rowOf(it).isAdvice);
  const plans = [...maintenanceOf(traffic, evidence), ...plansOf(status, evidence)];
  return { status, traffic, problems, advice, plans };
}

/** A drained firewall still takes over if no other one is left. Its faults matter again then. */
function maintenanceOf({ shown }: Traffic, { maintenance = [] }: Evidence): Plan[] {
  const masters = shown.flatMap(({ carriers }) => carriers);
  return maintenance.filter(({ member }) => !masters.some((id) => id === member));
}

function plansOf(status: BareStatus, { reports, lastPlans = [], isMoving }: Evidence): Plan[] {
  const plans = [...lastPlans];
  for (const [member, report] of reports) {
    for (const kind of report.plans ?? []) plans.push({ kind, member });
    if (report.notReady?.reason === 'drained') plans.push({ kind: 'drain', member });
    if (report.notReady?.reason === 'join-check') plans.push({ kind: 'join', member });
  }
  for (const { id, role } of status.members) {
    if (role === 'learner') plans.push({ kind: 'join', member: id });
  }
  if (isMoving) plans.push({ kind: 'transfer', member: null });
  if (trialRemedy(status) !== null) plans.push({ kind: 'trial-step', member: null });
  return plans;
}

function ownerProblems(owners: readonly string[]): Problem[] {
  if (owners.length === 1) return [];
  const text =
    owners.length === 0
      ? 'No reachable firewall has the VIPs.'
      : `${listText(owners)} each have VIPs.`;
  const reason = owners.length === 0 ? 'none' : 'several';
  return [problem('vips-misplaced', null, text, { reason, peers: owners })];
}

function groupProblems(
  { name, active, carriers, standbys }: GroupTraffic,
  status: BareStatus,
): Problem[] {
  const { node, quorum, members, groups } = status;
  const of = groups.length > 1 ? ` for group ${name}` : '';
  if (carriers.length > 1) {
    const text = `Split brain: ${listText(carriers)} are VRRP MASTER${of} at the same time.`;
    return [problem('split-brain', null, text, { peers: carriers })];
  }
  if (!quorum) return [];
  if (active === null) {
    // The MASTER may be the firewall that has yet to join the trial.
    if (isInTrial(status) && members.every(({ id, witness }) => witness || id === node)) return [];
    const text = `No node is active${of}, so flows are not being replicated.`;
    return [problem('no-active-node', null, text)];
  }
  if (standbys.length > 0 || members.length === 1 || isInTrial(status)) return [];
  return [
    problem('no-standby', null, `No standby can take over from ${active}${of}.`, {
      peers: [active],
    }),
  ];
}

/** A firewall that cannot take over, or whose reports have stopped, has another problem. But a link that drops large packets causes that. */
function proofProblems({ members, quorum }: BareStatus, able: readonly string[]): Problem[] {
  const counts = (it: MemberStatus): boolean =>
    it.proof?.reason === 'large-messages' || (able.includes(it.id) && !isSilent(it));
  const standbys = quorum ? members.filter(counts) : [];
  const peers = members.filter(({ state }) => state === 'active').map(({ id }) => id);
  return standbys.flatMap(({ id, proof }) => {
    if (!proof || proof.state === 'fresh') return [];
    const reason = proof.state === 'pending' ? 'pending' : proof.reason;
    const failure = proof.failure ?? 'the active node reports no check';
    return problem('proof-failed', id, `There is no proof that ${id} has the flows: ${failure}.`, {
      reason,
      peers,
    });
  });
}

/** Without a quorum no node is ready, and that has its own problem. */
function readinessProblems(status: BareStatus, { reports }: Evidence): Problem[] {
  if (!status.quorum || isInTrial(status)) return [];
  const { node, ready, witness, notReadyReason, members } = status;
  const problemOf = (id: string, text: string | null | undefined): Problem => {
    const message = `${id} is not ready${text ? `: ${text}` : ''}.`;
    // Without a text, its first report or its entry in the log is still on its way.
    const details = text ? reports.get(id)?.notReady : { reason: 'unconfirmed' };
    return problem(id === node ? 'not-ready' : 'member-not-ready', id, message, details);
  };
  const others = members.filter((it) => it.id !== node && it.reachable && !it.ready && !it.witness);
  return [
    ...(ready || witness ? [] : [problemOf(node, notReadyReason)]),
    ...others.map(({ id }) => problemOf(id, reports.get(id)?.notReadyReason)),
  ];
}

function mismatchProblems({ members }: BareStatus, { reports }: Evidence): Problem[] {
  const firewalls = members.filter(({ reachable, witness }) => reachable && !witness);
  const set = firewalls.filter(({ id }) => reports.get(id)?.asymmetric);
  const unset = firewalls.filter(({ id }) => reports.get(id)?.asymmetric === false);
  if (set.length === 0 || unset.length === 0) return [];
  const [on, off] = [set, unset].map((some) => listText(some.map(({ id }) => id)));
  const text = `replication.asymmetric is set on ${on}, but not on ${off}.`;
  return [problem('asymmetric-mismatch', null, text)];
}

function capacityProblems({ flows, flowsMax }: BareStatus): Problem[] {
  if (flows <= tableShareMax * flowsMax) return [];
  const code = flows >= flowsMax ? 'table-full' : 'table-nearly-full';
  return [problem(code, null, `The table has ${flows} of at most ${flowsMax} flows.`)];
}

function unprovenProblems({ coverage }: BareStatus): Problem[] {
  const { forwarded, sessions, untested = [] } = coverage ?? {};
  if (!sessions?.unproven) return [];
  const places = new Set(untested.map(({ message }) => plainText(message)));
  const peers = [...new Set(untested.map(({ member }) => member))];
  const text = `An untested path carries ${sessions.unproven} of ${forwarded} forwarded flows.`;
  return [problem('sessions-unproven', null, [text, ...places].join(' '), { peers })];
}

function coverageProblems({ coverage }: BareStatus): Problem[] {
  const largest = coverage?.classes[0];
  if (!coverage || !largest) return [];
  const { forwarded, replicated, unreplicated, classes } = coverage;
  const unintended = unintendedReasons.reduce((sum, reason) => sum + unreplicated[reason], 0);
  const isRisk = unintended > unreplicatedShareMax * forwarded;
  const { cause, remedy } =
    classes.find((it) => isRisk && unintendedReasons.includes(it.reason)) ?? largest;
  const text = `${forwarded - replicated} of ${forwarded} forwarded flows are not replicated.`;
  const reason = isRisk ? 'unintended' : 'tolerated';
  return [{ ...problem('flows-not-replicated', null, text, { reason, remedy }), cause }];
}
