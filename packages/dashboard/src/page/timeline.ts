import { Place } from './dom.ts';
import { timelineItems } from './event-view.ts';
import type { TimelineEntry } from './timeline-entry.ts';

/** Older ones are forgotten. */
const ENTRIES_MAX = 200;

/** The events since the page was opened. */
export class Timeline {
  readonly #items: Place<readonly TimelineEntry[]>;
  #entries: readonly TimelineEntry[] = [];

  constructor(holder: HTMLElement) {
    this.#items = new Place(holder, timelineItems);
    this.#items.show([]);
  }

  add(entry: TimelineEntry): void {
    this.#entries = [entry, ...this.#entries].slice(0, ENTRIES_MAX);
    this.#items.show(this.#entries);
  }
}
