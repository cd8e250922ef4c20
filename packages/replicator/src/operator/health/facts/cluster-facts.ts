import { policyOf } from '../../../role/modes/policies.ts';
import type { Health, Problem } from '../../views/health.ts';
import type { GroupStatus, MemberStatus, NodeStatus } from '../../views/status.ts';
import { withConsequences } from '../consequences.ts';
import { kindOf, problem } from '../registry/problems.ts';
import type { Report } from '../report.ts';
import { type GroupTraffic, listText, riskOf, summaryOf } from '../summary.ts';
import { trialSummary, withoutTrialProblems } from '../trial.ts';
import { loneMemberTexts, pairAdvice } from './pair.ts';
import { priorityProblems } from './priority-problems.ts';

/** What the status itself does not show. */
export interface Evidence {
  /** Of this node and the reachable members, by id. A member of release 0.1.0 sends none. */
  readonly reports: ReadonlyMap<string, Report>;
  /** One for each member with a `connectionError`. */
  readonly connections: readonly Problem[];
  /** Earlier problems that still count, such as those of unreachable members. */
  readonly lasting?: readonly Problem[];
  /** From the comparison of the members. */
  readonly differences?: readonly Problem[] | undefined;
}

const tableShareMax = 0.85;
/** Reports arrive about twice as often. A firewall that has lost power stays connected for longer than VRRP needs to replace it. */
export const silentMsMax = 1_500;

/** Whether a member's reports have stopped. Its connection may not have timed out yet. */
export function isSilent({ lastContactMs }: MemberStatus): boolean {
  return (lastContactMs ?? 0) >= silentMsMax;
}

function isLost(member: MemberStatus): boolean {
  return !member.reachable || Boolean(member.connectionError) || isSilent(member);
}

/** Derives the health from a node's status. It is a pure function. */
export function healthOf(status: NodeStatus, evidence: Evidence): Health {
  const reported = [...evidence.reports.values()].flatMap(({ problems }) => problems);
  const { differences = [] } = evidence;
  const advice = [
    ...[...reported, ...differences].filter(({ code }) => kindOf(code)?.isAdvice),
    ...pairAdvice(status),
  ];
  const blocked = reported.filter(({ code }) => kindOf(code)?.blocksTakeover);
  const able = status.members
    .filter(({ id, ready }) => ready && !blocked.some(({ member }) => member === id))
    .filter(({ reachable, witness, connectionError }) => reachable && !witness && !connectionError)
    .map(({ id }) => id);
  const owners = vipOwners(status, evidence);
  const groups = status.groups.map((group) => trafficOf(group, status, evidence, able));
  // Another failover manager may put the VIPs on any firewall.
  const shown = owners
    ? groups.map((it) => ({
        ...it,
        carriers: owners,
        standbys: canFailOver(status) ? able.filter((id) => !owners.includes(id)) : [],
      }))
    : groups;
  const found = [
    ...(status.quorum
      ? []
      : [
          {
            ...problem('no-quorum', null, quorumText(status.members)),
            ...(status.members.some(isLost) && loneMemberTexts(status, evidence.connections)),
          },
        ]),
    ...evidence.connections,
    ...(evidence.lasting ?? []),
    ...groups.flatMap((group) => groupProblems(group, status)),
    ...(owners && status.quorum ? ownerProblems(owners) : []),
    ...proofProblems(status, able),
    ...reported.filter((it) => !advice.includes(it)),
    ...mismatchProblems(status, evidence),
    ...readinessProblems(status, evidence),
    ...differences.filter((it) => !advice.includes(it)),
    ...priorityProblems(status),
    ...capacityProblems(status),
  ];
  const relevant = withoutTrialProblems(found, status);
  const errors = relevant.filter(({ severity }) => severity === 'error');
  const problems = [...errors, ...relevant.filter(({ severity }) => severity !== 'error')];
  const forwarders = forwardingStandbys(status).filter((id) => !owners?.includes(id));
  const carriers = carriersOf(shown, forwarders, status);
  const dropsReplies = errors.some(({ code }) => /^asymmetric-(traffic|ungrouped)$/.test(code));
  const risk = riskOf(groups, status, problems);
  return {
    severity: problems[0]?.severity ?? 'ok',
    summary: [
      trialSummary(status, carriers) ??
        summaryOf(shown, status, risk, forwarders.length > 0 ? carriers : []),
      ...(dropsReplies ? ['New sessions fail on asymmetric paths.'] : []),
    ].join(' '),
    sessionsSafe: risk === null,
    carriers,
    standbys: [...new Set(shown.flatMap(({ standbys }) => standbys))],
    problems: withConsequences(problems, status),
    ...(advice.length > 0 && { advice }),
  };
}

/** Null unless another failover manager moves VIPs. */
function vipOwners({ members }: NodeStatus, { reports }: Evidence): string[] | null {
  if ([...reports.values()].every(({ hasVips }) => hasVips === undefined)) return null;
  return members.filter((it) => reports.get(it.id)?.hasVips && !isSilent(it)).map(({ id }) => id);
}

function ownerProblems(owners: readonly string[]): Problem[] {
  if (owners.length === 1) return [];
  const text =
    owners.length === 0
      ? 'No reachable firewall has the VIPs.'
      : `${listText(owners)} each have VIPs.`;
  return [problem('vips-misplaced', null, text)];
}

/** The firewalls that forward packets although they are neither active nor MASTER. */
export function forwardingStandbys({ members, groups }: NodeStatus): string[] {
  return members
    .filter((it) => it.traffic?.forwards && !isSilent(it))
    .filter(({ vrrp = {} }) => !Object.values(vrrp).includes('MASTER'))
    .filter(({ id }) => !groups.some(({ active }) => active === id))
    .map(({ id }) => id);
}

/** Where routes lead the traffic through standbys, the active node may have none. */
function carriersOf(
  groups: readonly GroupTraffic[],
  forwarders: readonly string[],
  { members }: NodeStatus,
): string[] {
  const masters = [...new Set(groups.flatMap(({ carriers }) => carriers))];
  if (forwarders.length === 0) return masters;
  return members
    .filter(
      ({ id, traffic }) => [...masters, ...forwarders].includes(id) && traffic?.forwards !== false,
    )
    .map(({ id }) => id);
}

/** `No quorum: 1 of 3 voters reachable. fw2: connection refused. fw3: no answer.` */
export function quorumText(members: readonly MemberStatus[]): string {
  const voters = members.filter(({ role }) => role !== 'learner');
  const lost = voters.filter(isLost);
  const reached = voters.length - lost.length;
  const count = `${reached} of ${voters.length} voters`;
  return [
    2 * reached > voters.length
      ? `No leader is in contact with this node, although ${count} answer it. An election may be under way.`
      : `No quorum: ${count} reachable.`,
    ...lost.map(({ id, connectionError }) => `${id}: ${connectionError ?? 'no answer'}.`),
  ].join(' ');
}

function trafficOf(
  { name, active, local }: GroupStatus,
  status: NodeStatus,
  { reports }: Evidence,
  able: readonly string[],
): GroupTraffic {
  const masters = status.members
    .filter((member) => {
      const { id, reachable, vrrp } = member;
      if (!reachable) return false;
      if (vrrp?.[name] === undefined) return id === active && status.quorum;
      return vrrp[name] === 'MASTER' && !isSilent(member);
    })
    .map(({ id }) => id);
  // Two firewalls are MASTER for a moment at every move. With a quorum, the log decides between them and fences the other.
  const isFenced =
    local?.vrrp?.splitVip || masters.some((id) => reports.get(id)?.fenced.includes(name));
  const isDecided = status.quorum && active !== null && masters.includes(active) && !isFenced;
  const carriers = isDecided ? [active] : masters;
  const standbys = canFailOver(status) ? able.filter((id) => !carriers.includes(id)) : [];
  const lossyModes = reports.get(active ?? '')?.lossyModes ?? [];
  return { name, active, carriers, standbys, lossyModes };
}

/** Whether VRRP moves the VIPs without a quorum, or one would be left without the active node. */
function canFailOver({ witness, vrrp, members }: NodeStatus): boolean {
  if (witness || policyOf(vrrp?.mode ?? null).electsWithoutQuorum) return true;
  const voters = members.filter(({ role }) => role !== 'learner');
  return 2 * (voters.filter(({ reachable }) => reachable).length - 1) > voters.length;
}

function groupProblems(
  { name, active, carriers, standbys }: GroupTraffic,
  { quorum, members, groups }: NodeStatus,
): Problem[] {
  const of = groups.length > 1 ? ` for group ${name}` : '';
  if (carriers.length > 1) {
    const text = `Split brain: ${listText(carriers)} are VRRP MASTER${of} at the same time.`;
    return [problem('split-brain', null, text)];
  }
  if (!quorum) return [];
  if (active === null) {
    const text = `No node is active${of}, so flows are not being replicated.`;
    return [problem('no-active-node', null, text)];
  }
  if (standbys.length > 0 || members.length === 1) return [];
  return [problem('no-standby', null, `No standby can take over from ${active}${of}.`)];
}

/** A firewall that cannot take over, or whose reports have stopped, has another problem. */
function proofProblems({ members, quorum }: NodeStatus, able: readonly string[]): Problem[] {
  const standbys = quorum ? members.filter((it) => able.includes(it.id) && !isSilent(it)) : [];
  return standbys.flatMap(({ id, proof }) => {
    if (!proof?.failure) return [];
    const code = proof.state === 'unsupported' ? 'proof-unsupported' : 'proof-failed';
    return problem(code, id, `There is no proof that ${id} has the flows: ${proof.failure}.`);
  });
}

/** Without a quorum no node is ready, and that has its own problem. */
function readinessProblems(status: NodeStatus, { reports }: Evidence): Problem[] {
  if (!status.quorum) return [];
  const { node, ready, witness, notReadyReason, members } = status;
  const text = (id: string, reason: string | null | undefined): string => {
    // The reason names only the symptom of a link that drops large packets.
    const failure = members.find((it) => it.id === id)?.proof?.failure;
    const cause = reason && failure?.includes('MTU') ? ` Also, ${failure}.` : '';
    return `${id} is not ready${reason ? `: ${reason}` : ''}.${cause}`;
  };
  const others = members.filter((it) => it.id !== node && it.reachable && !it.ready && !it.witness);
  return [
    ...(ready || witness ? [] : [problem('not-ready', node, text(node, notReadyReason))]),
    ...others.map(({ id }) =>
      problem('member-not-ready', id, text(id, reports.get(id)?.notReadyReason)),
    ),
  ];
}

/** Release 0.1.0 has feature level 1, and sends no report. */
function mismatchProblems({ members }: NodeStatus, { reports }: Evidence): Problem[] {
  const firewalls = members.filter(({ reachable, witness }) => reachable && !witness);
  const set = firewalls.filter(({ id }) => reports.get(id)?.asymmetric);
  const unset = firewalls.filter(
    ({ id, featureLevel }) => !(reports.get(id)?.asymmetric ?? featureLevel !== 1),
  );
  if (set.length === 0 || unset.length === 0) return [];
  const [on, off] = [set, unset].map((some) => listText(some.map(({ id }) => id)));
  const text = `replication.asymmetric is set on ${on}, but not on ${off}.`;
  return [problem('asymmetric-mismatch', null, text)];
}

function capacityProblems({ flows, flowsMax, coverage }: NodeStatus): Problem[] {
  const problems: Problem[] = [];
  if (flows > tableShareMax * flowsMax) {
    const code = flows >= flowsMax ? 'table-full' : 'table-nearly-full';
    problems.push(problem(code, null, `The table has ${flows} of at most ${flowsMax} flows.`));
  }
  const largest = coverage?.classes[0];
  if (coverage && largest) {
    const text = `${coverage.forwarded - coverage.replicated} of ${coverage.forwarded} forwarded flows are not replicated.`;
    const { cause, remedy } = largest;
    problems.push({ ...problem('flows-not-replicated', null, text), cause, remedy });
  }
  return problems;
}
