import type { Tone } from './tone.ts';

/** A line of the timeline: an event of the node. */
export interface TimelineEntry {
  /** Wall clock, in milliseconds. */
  readonly atMs: number;
  readonly kind: string;
  readonly message: string;
  readonly details: Readonly<Record<string, string | number | boolean | null>>;
}

/** How an entry is meant. */
export function entryTone({ kind, message, details }: TimelineEntry): Tone {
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
export function detailsText({ details }: Pick<TimelineEntry, 'details'>): string {
  return Object.entries(details)
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${name}=${value}`)
    .join(' ');
}
