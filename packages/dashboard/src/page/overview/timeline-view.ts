import type { TimelineEvent } from '@raftwall/admin-api/client';
import { badge, element } from '../common/dom.ts';
import { clockText, dayText } from '../common/format.ts';
import type { Tone } from '../common/tone.ts';

/** The newest first, with a heading for each day. @param events oldest first */
export function timelineItems(events: readonly TimelineEvent[]): HTMLElement[] {
  if (events.length === 0) return [element('li', { class: 'day' }, 'No events.')];
  const items: HTMLElement[] = [];
  let lastDay = '';
  for (const event of events.toReversed()) {
    const day = dayText(event.atMs);
    if (day !== lastDay) items.push(element('li', { class: 'day' }, day));
    lastDay = day;
    items.push(eventItem(event));
  }
  return items;
}

function eventItem(event: TimelineEvent): HTMLElement {
  const { time, atMs, node, kind, message, sample } = event;
  const lines = sample.map((it) => element('samp', { class: 'mono quiet' }, it));
  return element(
    'li',
    { 'data-id': time, 'data-kind': kind },
    element('time', { datetime: time }, clockText(atMs)),
    element('b', {}, node),
    badge(toneOf(event), kind),
    element('span', { class: 'message' }, message, ...lines),
  );
}

function toneOf({ kind, severity }: TimelineEvent): Tone {
  if (kind === 'failover') return 'active';
  return ({ info: 'plain', warning: 'warning', error: 'bad' } as const)[severity];
}
