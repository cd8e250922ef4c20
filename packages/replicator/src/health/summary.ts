import { listText, sessionsText } from '../base/wording.ts';
import type { Problem } from '../views/health.ts';
import type { BareStatus } from '../views/status.ts';
import type { LossyMode } from './report.ts';

/** Where the traffic of one group is. */
export interface GroupTraffic {
  readonly name: string;
  /** As the log has it. Without a quorum that may be out of date. */
  readonly active: string | null;
  /** More than one in a split brain. */
  readonly carriers: readonly string[];
  readonly standbys: readonly string[];
  /** Lost firewalls, one of which is MASTER while this node's keepalived stays BACKUP. */
  readonly hiddenMasters?: readonly string[];
  /** Lost firewalls that VRRP may still choose. */
  readonly rivals?: readonly string[];
  /** The daemon of the active node is exiting, so it cannot take the traffic back. */
  readonly isHandingOver?: boolean;
  /** Those of the active node. */
  readonly lossyModes: readonly LossyMode[];
}

const exceptions: Readonly<Record<LossyMode, string>> = {
  none: 'those in mode none',
  delayed: 'new ones in mode delayed',
};

/**
 * Who carries the traffic, who can take over, and whether sessions would survive a failure now.
 *
 * @param routed All firewalls that forward packets, if a standby is among them.
 */
export function summaryOf(
  groups: readonly GroupTraffic[],
  status: BareStatus,
  risk: string | null,
  routed: readonly string[] = [],
): string {
  const sentences = groups.flatMap((group) => {
    const traffic = groups.length > 1 ? `group ${group.name}` : 'the traffic';
    const { carriers } = group;
    if (routed.length > 0) return [activeText(group, groups.length), standbyText(group, status)];
    if (carriers.length === 0) return [vacancyText(group, traffic, status)];
    return [
      `${listText(carriers)} ${carriers.length > 1 ? 'each carry' : 'carries'} ${traffic}.`,
      standbyText(group, status),
    ];
  });
  if (routed.length > 0) {
    sentences.unshift(
      `${listText(routed)} ${routed.length > 1 ? 'carry' : 'carries'} the traffic.`,
    );
  }
  return [...sentences, risk ?? survivalText(groups, status)].join(' ');
}

/** The traffic that fails already, without any failover. */
export function outageTexts(errors: readonly Problem[], carriers: readonly string[]): string[] {
  const dropsReplies = errors.some(
    ({ code }) => code === 'asymmetric-traffic' || code === 'asymmetric-ungrouped',
  );
  const failing = carriers.filter((id) =>
    errors.some(({ code, member }) => code === 'path-failed' && member === id),
  );
  return [
    ...(dropsReplies ? ['New sessions fail on asymmetric paths.'] : []),
    ...(failing.length > 0 ? [`${listText(failing)} cannot forward on all paths.`] : []),
  ];
}

function activeText({ name, active, carriers }: GroupTraffic, groups: number): string {
  const of = groups > 1 ? ` of group ${name}` : '';
  const isKnown = active !== null && carriers.includes(active);
  return isKnown ? `${active} is the active node${of}.` : `No active node${of} is known.`;
}

function standbyText(
  { carriers, standbys }: GroupTraffic,
  { quorum, members }: BareStatus,
): string {
  if (standbys.length > 0) return `${listText(standbys)} can take over.`;
  // A standby that is ready has a quorum, so it is this node that is cut off.
  const isCutOff = !quorum && members.some(({ id, ready }) => ready && !carriers.includes(id));
  return isCutOff ? 'This node cannot tell who can take over.' : 'No standby can take over.';
}

function vacancyText(
  { active, hiddenMasters = [] }: GroupTraffic,
  traffic: string,
  { node, members }: BareStatus,
): string {
  if (hiddenMasters.length > 0) {
    const lost = `${node} cannot reach ${listText(hiddenMasters)} over the member link.`;
    return `${lost} While keepalived stays BACKUP on ${node}, ${listText(hiddenMasters, 'or')} carries ${traffic}.`;
  }
  const unknown = members.filter(({ reachable, witness }) => !reachable && !witness);
  if (unknown.length === 0) return `No firewall is known to carry ${traffic}.`;
  const isLost = unknown.some(({ id }) => id === active);
  // A firewall forwards without raftwalld.
  const last = isLost
    ? `${active} did last, and is unreachable.`
    : `${listText(unknown.map(({ id }) => id))} cannot be reached, and may have the VIPs.`;
  return `No reachable firewall carries ${traffic}. ${last}`;
}

export function survivalText(groups: readonly GroupTraffic[], { coverage }: BareStatus): string {
  // The coverage does not count the flows that their mode leaves out.
  const modes = [...new Set(groups.flatMap(({ lossyModes }) => lossyModes))];
  const except =
    modes.length === 0 ? '' : `, except ${listText(modes.map((it) => exceptions[it]))}`;
  const { forwarded = 0, replicated = 0, sessions } = coverage ?? {};
  if (sessions?.unproven)
    return `Not all sessions are known to survive a failure now: ${sessionsText(sessions)}.`;
  if (replicated >= forwarded) return `Sessions would survive a failure now${except}.`;
  // Rounded down, so that it is never 100 %.
  const percent = Math.floor((1000 * replicated) / forwarded) / 10;
  return `${percent} % of the sessions would survive a failure now${except}.`;
}
