import type { AdminClient, Timeline } from '@raftwall/admin-api/client';
import { byId, element, sign } from '../common/dom.ts';
import { dateTimeText, errorText } from '../common/format.ts';
import { Place } from '../common/place.ts';
import { Repeater } from '../common/repeater.ts';
import { timelineItems } from './timeline-view.ts';

const PAGE_EVENTS = 100;
const INTERVAL_MS = 4000;
const MINUTE_MS = 60_000;

/** One page of the cluster's timeline: the newest events, or those up to a chosen time. */
export class TimelinePanel {
  readonly #client: AdminClient;
  readonly #items = new Place(byId('timeline', HTMLElement), timelineItems);
  readonly #warnings = new Place(byId('timeline-warnings', HTMLElement), warningLines);
  readonly #until = byId('timeline-until', HTMLInputElement);
  readonly #older = byId('timeline-older', HTMLButtonElement);
  readonly #newest = byId('timeline-newest', HTMLButtonElement);
  readonly #reading: Repeater;
  #untilMs: number | null = null;
  #oldestMs = 0;

  constructor(client: AdminClient, isPaused: () => boolean) {
    this.#client = client;
    this.#reading = new Repeater({ intervalMs: INTERVAL_MS, isPaused }, () => this.#read());
    this.#until.addEventListener('change', () => {
      const minuteMs = new Date(this.#until.value).getTime();
      this.#showUntil(Number.isNaN(minuteMs) ? null : Math.max(0, minuteMs + MINUTE_MS - 1));
    });
    this.#older.addEventListener('click', () => {
      this.#until.value = dateTimeText(this.#oldestMs).replace(/:\d\d$/, '');
      // A whole page may have the same time.
      this.#showUntil(this.#oldestMs === this.#untilMs ? this.#oldestMs - 1 : this.#oldestMs);
    });
    this.#newest.addEventListener('click', () => {
      this.#until.value = '';
      this.#showUntil(null);
    });
  }

  refresh(): void {
    this.#reading.trigger();
  }

  #showUntil(untilMs: number | null): void {
    this.#untilMs = untilMs;
    this.#newest.disabled = untilMs === null;
    this.refresh();
  }

  async #read(): Promise<void> {
    const untilMs = this.#untilMs;
    try {
      const timeline = await this.#client.timeline({
        limit: PAGE_EVENTS,
        ...(untilMs !== null && { untilMs }),
      });
      if (untilMs === this.#untilMs) this.#show(timeline);
    } catch (error) {
      this.#warnings.show([`Could not read the timeline: ${errorText(error)}`]);
    }
  }

  #show({ events, truncated, warnings }: Timeline): void {
    this.#oldestMs = events[0]?.atMs ?? 0;
    this.#older.disabled = !truncated;
    this.#items.show(events);
    this.#warnings.show(warnings);
  }
}

function warningLines(warnings: readonly string[]): HTMLElement[] {
  return warnings.map((it) => element('p', { class: 'quiet' }, sign('warning'), ' ', it));
}
