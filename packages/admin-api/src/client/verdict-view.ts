// What the command line and the dashboard share to show the verdict. It runs in browsers too.
import type { FlowExplanation, Health } from '@raftwall/replicator';
import { durationText } from './duration-text.ts';

export { stateNames } from '@raftwall/netlink/constants';
export { listText, oneLine, pluralText, sessionsText } from '@raftwall/replicator/wording';
export { durationText, outageText } from './duration-text.ts';

/** Never `ok` while sessions are not safe, although the alarm may still wait. */
export function verdictLevel({ severity, sessionsSafe }: Health): Health['severity'] {
  return severity === 'ok' && !sessionsSafe ? 'warning' : severity;
}

/** All planned work in one line: the changes, the protection of sessions, and the next deadline. null if there is none. */
export function plannedText(health: Health): string | null {
  const { planned = [] } = health;
  if (planned.length === 0) return null;
  const deadlinesMs = planned.flatMap(({ remainingMs }) => remainingMs ?? []);
  const deadline =
    deadlinesMs.length === 0
      ? 'No deadline.'
      : `Deadline in ${deadlineText(Math.min(...deadlinesMs))}.`;
  const changes = new Set(planned.map(({ message }) => message));
  return [...changes, protectionText(health), deadline].join(' ');
}

/** Only maintenance lasts so long that seconds are hard to read. */
function deadlineText(ms: number): string {
  return ms <= 300_000 ? `${Math.ceil(ms / 1_000)} s` : durationText(ms);
}

/** The verdict during planned work. */
export function protectionText({ sessionsSafe, protection, trial }: Health): string {
  if (trial) return 'Sessions do not depend on raftwall in a trial.';
  if (protection === 'unproven') return 'Some sessions are unproven meanwhile.';
  return `Sessions are ${sessionsSafe ? 'protected' : 'not protected'} meanwhile.`;
}

/** The verdict on one flow. */
export function survivalText(
  { survives, protection, reason, cause }: FlowExplanation,
  isTrial: boolean,
): string {
  if (survives) return isTrial ? 'yes, after `raftwall trial accept`' : 'yes';
  if (protection === 'unproven') return `unproven. ${cause}`;
  return `${isUncertain(reason) ? 'uncertain' : 'no'}. ${cause}`;
}

/** The firewalls that one flow passes. */
export function pathText({
  original,
  reply,
  either,
}: NonNullable<FlowExplanation['path']>): string {
  const via = (ids: readonly string[]): string =>
    ids.length === 0 ? 'unknown' : `via ${ids.join(', ')}`;
  const parts = [
    ...(original.length + reply.length > 0
      ? [`original ${via(original)}`, `reply ${via(reply)}`]
      : []),
    ...(either.length > 0 ? [`${via(either)} (direction unknown)`] : []),
  ];
  return parts.join('; ') || 'unknown';
}

/** Whether a flow with this reason may survive after all. */
export function isUncertain(reason: FlowExplanation['reason']): boolean {
  return reason === 'firewalls-differ' || reason === 'at-risk' || reason === 'path-untested';
}
