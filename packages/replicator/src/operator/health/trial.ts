import type { Health, Problem } from '../views/health.ts';
import type { NodeStatus } from '../views/status.ts';
import { listText } from './summary.ts';

/** The ids of the reachable firewalls that are in a trial, and of those that are live. */
function sidesOf({ members }: NodeStatus): readonly [trial: string[], live: string[]] {
  const firewalls = members.filter((it) => it.reachable && !it.witness && it.version !== null);
  const ids = (isTrial: boolean): string[] =>
    firewalls.filter(({ trial = false }) => trial === isTrial).map(({ id }) => id);
  return [ids(true), ids(false)];
}

/** While all firewalls are in a trial, none is meant to be ready. Beside a live firewall that is a fault again. */
export function withoutTrialProblems(
  problems: readonly Problem[],
  status: NodeStatus,
): readonly Problem[] {
  const [trial, live] = sidesOf(status);
  if (trial.length === 0) return problems;
  if (live.length > 0) return halfwayProblems(problems, listText(trial), listText(live));
  // The MASTER may be the firewall that has yet to join.
  const isAlone = status.members.every(({ id, witness }) => witness || id === status.node);
  const expected = [
    'no-standby',
    'not-ready',
    'member-not-ready',
    ...(isAlone ? ['no-active-node'] : []),
  ];
  return problems.filter(({ code }) => !expected.includes(code));
}

/** Between the commands on two firewalls, the usual remedies would have the operator edit what the next command sets. */
function halfwayProblems(problems: readonly Problem[], trial: string, live: string): Problem[] {
  const texts = {
    cause: `Only some firewalls are live. If the VIPs move to ${trial}, sessions are lost.`,
    remedy: `To go live, run \`raftwall trial accept\` on ${trial}. To go back, run \`raftwall trial abort\` on ${live}.`,
  };
  return problems
    .filter(({ code, message }) => code !== 'sysctls-differ' || !message.includes('tcp_be_liberal'))
    .map((it) => (it.message.includes('kernel.apply') ? { ...it, ...texts } : it));
}

/** Replaces the summary, whose "would not survive" is false while conntrackd protects the sessions. null outside a trial. */
export function trialSummary(status: NodeStatus, carriers: Health['carriers']): string | null {
  const [trial, live] = sidesOf(status);
  if (trial.length === 0 || live.length > 0) return null;
  const verb = carriers.length > 1 ? 'carry' : 'carries';
  return [
    ...(carriers.length > 0 ? [`${listText(carriers)} ${verb} the traffic.`] : []),
    'This is a trial: raftwall only watches, and protects no session. See `raftwall trial report`.',
  ].join(' ');
}
