import type { TimelineEvent } from '@raftwall/admin-api/client';

/** Of `raftwall events --json`. */
export function parseEvents(text: string): TimelineEvent[] {
  return text
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}
