import { listText } from '../base/wording.ts';
import type { Health } from '../views/health.ts';
import type { BareStatus } from '../views/status.ts';

/** The ids of the reachable firewalls that are in a trial, and of those that are live. */
function sidesOf({ members }: BareStatus): readonly [trial: string[], live: string[]] {
  const firewalls = members.filter((it) => it.reachable && !it.witness && it.version !== null);
  const ids = (isTrial: boolean): string[] =>
    firewalls.filter(({ trial = false }) => trial === isTrial).map(({ id }) => id);
  return [ids(true), ids(false)];
}

/** All firewalls only watch, so none is meant to be ready. */
export function isInTrial(status: BareStatus): boolean {
  const [trial, live] = sidesOf(status);
  return trial.length > 0 && live.length === 0;
}

/** The two ways out of a trial that only some firewalls have left; null at other times. */
export function trialRemedy(status: BareStatus): string | null {
  const [trial, live] = sidesOf(status);
  if (trial.length === 0 || live.length === 0) return null;
  return `To go live, run \`raftwall trial accept\` on ${listText(trial)}. To go back, run \`raftwall trial abort\` on ${listText(live)}.`;
}

/** Replaces the summary, whose "would not survive" is false while conntrackd protects the sessions. null outside a trial. */
export function trialSummary(status: BareStatus, carriers: Health['carriers']): string | null {
  if (!isInTrial(status)) return null;
  const verb = carriers.length > 1 ? 'carry' : 'carries';
  return [
    ...(carriers.length > 0 ? [`${listText(carriers)} ${verb} the traffic.`] : []),
    'This is a trial: raftwall only watches, and protects no session. See `raftwall trial report`.',
  ].join(' ');
}
