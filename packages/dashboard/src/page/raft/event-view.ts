import type { NodeEvent } from '@raftwall/admin-api/client';
import { badge, element } from '../common/dom.ts';
import { clockText } from '../common/format.ts';
import { detailsText, entryTone } from './event-text.ts';

/** One line for each, in the given order. */
export function eventItems(entries: readonly NodeEvent[]): HTMLElement[] {
  if (entries.length === 0) return [element('li', { class: 'day' }, 'No events yet.')];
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
      badge(entryTone(entry), entry.kind),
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
