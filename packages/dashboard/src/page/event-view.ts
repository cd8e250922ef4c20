import type { Failover } from '@raftwall/admin-api/client';
import { element, row, sign } from './dom.ts';
import { clockText, dateTimeText, durationText } from './format.ts';
import { detailsText, entryTone, type TimelineEntry } from './timeline-entry.ts';

/** The lines of the timeline, as they are given. */
export function timelineItems(entries: readonly TimelineEntry[]): HTMLElement[] {
  if (entries.length === 0) return [element('li', { class: 'quiet' }, 'No events yet.')];
  return entries.map((entry) => {
    const time = element(
      'time',
      { datetime: new Date(entry.atMs).toISOString() },
      clockText(entry.atMs),
    );
    return element(
      'li',
      {},
      time,
      sign(entryTone(entry)),
      element('span', { class: 'kind quiet' }, entry.kind),
      element(
        'span',
        { class: 'message' },
        entry.message,
        ' ',
        element('small', {}, detailsText(entry)),
      ),
    );
  });
}

/** The rows of the history, newest first. */
export function failoverRows(failovers: readonly Failover[]): HTMLElement[] {
  if (failovers.length === 0) {
    return [row(element('td', { class: 'quiet', colspan: '4' }, 'No node has been active yet.'))];
  }
  const isGrouped = new Set(failovers.map(({ group }) => group)).size > 1;
  return [...failovers].reverse().map(({ group, from, to, atMs, durationMs, description }) => {
    const move = from === null ? to : `${from} → ${to}`;
    return row(
      element('td', { class: 'quiet' }, atMs === null ? 'unknown' : dateTimeText(atMs)),
      isGrouped ? `${move} (${group})` : move,
      element('td', { class: 'number' }, durationMs === null ? '–' : durationText(durationMs)),
      element('td', { class: 'prose' }, description),
    );
  });
}
