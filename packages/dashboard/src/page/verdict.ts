import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import { listText, pluralText } from './format.ts';

/** How the cluster is, in sentences. */
export interface Verdict {
  readonly tone: 'good' | 'warning' | 'bad';
  readonly headline: string;
  /** What is wrong, the worst first; empty when nothing is. */
  readonly reasons: readonly string[];
}

interface Finding {
  readonly isGrave: boolean;
  readonly text: string;
}

const grave = (text: string): Finding => ({ isGrave: true, text });
const mild = (text: string): Finding => ({ isGrave: false, text });

/** What one node's status says of the cluster. */
export function verdictOf(status: NodeStatus): Verdict {
  const findings = [
    ...clusterFindings(status),
    ...memberFindings(status),
    ...ownFindings(status),
    ...coverageFindings(status),
  ];
  const reasons = [
    ...findings.filter(({ isGrave }) => isGrave),
    ...findings.filter(({ isGrave }) => !isGrave),
  ].map(({ text }) => text);
  const tone = findings.some(({ isGrave }) => isGrave) ? 'bad' : 'warning';
  return { tone: findings.length === 0 ? 'good' : tone, headline: headline(status), reasons };
}

function headline(status: NodeStatus): string {
  if (status.active === null) return 'No firewall carries the traffic';
  const heirs = heirsOf(status);
  const ready = heirs.length === 0 ? 'nobody can take over' : `${listText(heirs)} can take over`;
  return `${carriersText(status)}; ${ready}`;
}

function carriersText({ active, groups }: NodeStatus): string {
  const carriers = [...new Set(groups.map((group) => group.active ?? 'nobody'))];
  if (carriers.length < 2) return `${active} carries the traffic`;
  return listText(groups.map(({ name, active: node }) => `${node ?? 'nobody'} carries ${name}`));
}

/** Members that could carry what the active node carries. */
function heirsOf({ members, active }: NodeStatus): string[] {
  return members
    .filter((member) => member.id !== active && canTakeOver(member))
    .map(({ id }) => id);
}

const canTakeOver = ({ reachable, ready, witness }: MemberStatus) => reachable && ready && !witness;

function clusterFindings(status: NodeStatus): Finding[] {
  const { active, members, kernel } = status;
  const carrier = members.find(({ id }) => id === active);
  return [
    ...(status.quorum ? [] : [grave('No quorum: nothing can be committed')]),
    ...(status.leader === null ? [grave('No leader is known')] : []),
    ...(active === null ? [grave('No firewall is active')] : []),
    ...(carrier?.reachable === false ? [grave(`${active} is active and cannot be reached`)] : []),
    ...(members.length > 1 && active !== null && heirsOf(status).length === 0
      ? [grave('No other member is ready')]
      : []),
    ...(kernel.tableDifference === null
      ? []
      : [grave(`The table of ${status.node} differs from that of ${kernel.tableDifference.node}`)]),
  ];
}

function memberFindings({ members, active, node }: NodeStatus): Finding[] {
  const lost = members.filter(({ id, reachable }) => !reachable && id !== active);
  const late = members.filter(
    ({ id, ...it }) => it.reachable && !it.ready && !it.witness && id !== node,
  );
  return [
    ...lost.map(({ id }) => mild(`${id} cannot be reached`)),
    ...late.map(({ id }) => mild(`${id} is not ready`)),
  ];
}

function coverageFindings({ coverage }: NodeStatus): Finding[] {
  return (coverage?.classes ?? [])
    .slice(0, 1)
    .map(({ flows, cause }) => mild(`${pluralText(flows, 'flow')} would not survive. ${cause}`));
}

function ownFindings({ node, ready, notReadyReason, witness, groups }: NodeStatus): Finding[] {
  const split = groups.filter(({ local }) => local?.vrrp?.splitVip === true);
  return [
    ...split.map(({ name }) => grave(`Two firewalls are VRRP MASTER of ${name}`)),
    ...(ready || witness
      ? []
      : [mild(`${node} is not ready: ${notReadyReason ?? 'no reason given'}`)]),
  ];
}
