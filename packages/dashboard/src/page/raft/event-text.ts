import type { NodeEvent } from '@raftwall/admin-api/client';
import type { Tone } from '../common/tone.ts';

/** How an entry is meant. */
export function entryTone({ kind, message, details }: NodeEvent): Tone {
  if (kind === 'problem') {
    return 'resolved' in details ? 'good' : details['severity'] === 'error' ? 'bad' : 'warning';
  }
  if (kind === 'storage' || details['leader'] === null) return 'bad';
  if (kind === 'ready') return message === 'ready' ? 'good' : 'warning';
  // Only the end of an epoch has a reason.
  if (kind === 'activation') return 'reason' in details ? 'warning' : 'active';
  return 'plain';
}

/** Details in one line. */
export function detailsText({ details }: Pick<NodeEvent, 'details'>): string {
  return Object.entries(details)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ');
}
