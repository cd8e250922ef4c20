import type { NodeEvent } from '@raftwall/admin-api/client';
import { Place } from '../common/place.ts';
import { eventItems } from './event-view.ts';

/** Older ones are forgotten. */
export const ENTRIES_MAX = 200;

/** The node's events. A stream that is opened again repeats the recent ones. */
export class NodeEvents {
  readonly #items: Place<readonly NodeEvent[]>;
  #entries: readonly NodeEvent[] = [];
  #frame = 0;

  constructor(holder: HTMLElement) {
    this.#items = new Place(holder, eventItems);
    this.#items.show([]);
  }

  add(entry: NodeEvent): void {
    const text = JSON.stringify(entry);
    if (this.#entries.some((it) => it.atMs === entry.atMs && JSON.stringify(it) === text)) return;
    this.#entries = [entry, ...this.#entries].slice(0, ENTRIES_MAX);
    // The recent events arrive together, and are rendered once.
    cancelAnimationFrame(this.#frame);
    this.#frame = requestAnimationFrame(() => this.#items.show(this.#entries));
  }
}
