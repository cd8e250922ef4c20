import type { Clock } from './ports.ts';
import { Alarm } from './tasks.ts';

/** Items that wait for the same time under a name, unless they are deleted first. Beyond `sizeMax` the oldest is due at once. */
export class WaitingList<Item> {
  /** A change applies to the items that are added afterwards. None is due before an older one. */
  waitMs: number;
  readonly #sizeMax: number;
  readonly #clock: Clock;
  readonly #onDue: (item: Item) => void;
  readonly #alarm: Alarm;
  /** Oldest first. */
  readonly #items = new Map<string, { readonly item: Item; readonly dueMs: number }>();

  constructor(waitMs: number, sizeMax: number, clock: Clock, onDue = (_: Item): void => {}) {
    this.waitMs = waitMs;
    this.#sizeMax = sizeMax;
    this.#clock = clock;
    this.#onDue = onDue;
    this.#alarm = new Alarm(clock, () => this.#releaseDue());
  }

  get size(): number {
    return this.#items.size;
  }

  has(name: string): boolean {
    return this.#items.has(name);
  }

  add(name: string, item: Item): void {
    const dueMs = this.#clock.nowMs() + this.waitMs;
    this.delete(name);
    this.#items.set(name, { item, dueMs });
    if (this.size > this.#sizeMax) this.release(this.#items.keys().next().value!);
    this.#alarm.set(dueMs);
  }

  delete(name: string): void {
    this.#items.delete(name);
  }

  /** Its wait is over. */
  release(name: string): void {
    const waiting = this.#items.get(name);
    if (this.#items.delete(name)) this.#onDue(waiting!.item);
  }

  clear(): void {
    this.#items.clear();
  }

  #releaseDue(): void {
    for (const [name, { dueMs }] of this.#items) {
      if (dueMs > this.#clock.nowMs()) {
        this.#alarm.set(dueMs);
        return;
      }
      this.release(name);
    }
  }
}
