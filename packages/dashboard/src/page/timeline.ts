import { Place } from './dom.ts';
import { timelineItems } from './event-view.ts';
import type { TimelineEntry } from './timeline-entry.ts';

/** Older ones are forgotten. */
export const ENTRIES_MAX = 200;

/** The node's events. A stream that is opened again repeats the recent ones. */
export class Timeline {
  readonly #items: Place<readonly TimelineEntry[]>;
  #entries: readonly TimelineEntry[] = [];

  constructor(holder: HTMLElement) {
    this.#items = new Place(holder, timelineItems);
    this.#items.show([]);
  }

  add(entry: TimelineEntry): void {
    const text = JSON.stringify(entry);
    if (this.#entries.some((it) => it.atMs === entry.atMs && JSON.stringify(it) === text)) return;
    this.#entries = [entry, ...this.#entries].slice(0, ENTRIES_MAX);
    this.#items.show(this.#entries);
  }
}
