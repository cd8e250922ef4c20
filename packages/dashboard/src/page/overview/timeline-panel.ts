import type { Timeline } from '@raftwall/admin-api/client';
import { byId, element, sign } from '../common/dom.ts';
import { dateTimeText } from '../common/format.ts';
import { Place } from '../common/place.ts';
import { Feed } from '../live/feed.ts';
import type { PanelContext } from '../live/session.ts';
import { timelineItems } from './timeline-view.ts';

const PAGE_EVENTS = 100;
const INTERVAL_MS = 4000;
const AGE_MS_MAX = 12_000;
const MINUTE_MS = 60_000;

/** One page of the cluster's timeline: the newest events, or those up to a chosen time. */
export class TimelinePanel {
  readonly #holder = byId('timeline', HTMLElement);
  readonly #items = new Place(this.#holder, (it: Timeline | null) =>
    it === null ? [] : timelineItems(it.events),
  );
  readonly #warnings = new Place(byId('timeline-warnings', HTMLElement), warningLines);
  readonly #until = byId('timeline-until', HTMLInputElement);
  readonly #older = byId('timeline-older', HTMLButtonElement);
  readonly #newest = byId('timeline-newest', HTMLButtonElement);
  readonly #feed: Feed<Timeline>;
  #untilMs: number | null = null;
  #oldestMs = 0;

  constructor({ client, signal, freshness }: PanelContext, isPaused: () => boolean) {
    const read = (): Promise<Timeline> =>
      client.timeline({
        limit: PAGE_EVENTS,
        ...(this.#untilMs !== null && { untilMs: this.#untilMs }),
      });
    this.#feed = new Feed<Timeline>(
      { intervalMs: INTERVAL_MS, isPaused, read, show: (it) => this.#show(it) },
      signal,
    );
    freshness.watch(this.#feed, {
      holder: this.#holder,
      note: byId('timeline-note', HTMLElement),
      action: 'read the timeline',
      ageMsMax: AGE_MS_MAX,
    });
    this.#until.addEventListener('change', () => {
      const minuteMs = new Date(this.#until.value).getTime();
      this.#showUntil(Number.isNaN(minuteMs) ? null : Math.max(0, minuteMs + MINUTE_MS - 1));
    });
    this.#older.addEventListener('click', () => {
      // The next page begins where this one ends, which is not known yet.
      if (this.#feed.answer === null) return;
      this.#until.value = dateTimeText(this.#oldestMs).replace(/:\d\d$/, '');
      // A whole page may have the same time.
      this.#showUntil(this.#oldestMs === this.#untilMs ? this.#oldestMs - 1 : this.#oldestMs);
    });
    this.#newest.addEventListener('click', () => {
      this.#until.value = '';
      this.#showUntil(null);
    });
  }

  #showUntil(untilMs: number | null): void {
    this.#untilMs = untilMs;
    this.#newest.disabled = untilMs === null;
    this.#feed.reset();
  }

  #show(timeline: Timeline | null): void {
    this.#items.show(timeline);
    this.#warnings.show(timeline?.warnings ?? []);
    if (timeline === null) return;
    this.#oldestMs = timeline.events[0]?.atMs ?? 0;
    this.#older.disabled = !timeline.truncated;
  }
}

function warningLines(warnings: readonly string[]): HTMLElement[] {
  return warnings.map((it) => element('p', { class: 'quiet' }, sign('warning'), ' ', it));
}
