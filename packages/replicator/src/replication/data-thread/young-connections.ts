import type { Pending } from './records/pending.ts';

/** How long a new connection waits here. Most short connections have closed by then. The wait delays the flow's commit. */
const youngMs = 200;
/** The most connections that wait. Beyond this number the oldest one is released early. */
const connectionsMax = 8_192;

/**
 * The active node's new connections that the main thread has not received yet, oldest first. While a connection waits here, its kernel
 * events are merged into its `Pending` record, so the main thread later gets one event in place of several.
 */
export class YoungConnections {
  readonly #onRelease: (record: Pending) => void;
  readonly #ring = new Array<Pending | undefined>(connectionsMax).fill(undefined);
  readonly #dueMs = new Float64Array(connectionsMax);
  #first = 0;
  #count = 0;

  constructor(onRelease: (record: Pending) => void) {
    this.#onRelease = onRelease;
  }

  add(record: Pending, nowMs: number): void {
    if (this.#count === connectionsMax) this.#releaseOldest();
    const at = (this.#first + this.#count) % connectionsMax;
    this.#ring[at] = record;
    this.#dueMs[at] = nowMs + youngMs;
    this.#count += 1;
    record.noteYoung();
  }

  /** Does nothing for a record that does not wait here. */
  release(record: Pending): void {
    if (record.stage !== 'young') return;
    record.stage = 'ahead';
    this.#onRelease(record);
  }

  releaseDue(nowMs: number): void {
    while (this.#count > 0 && this.#dueMs[this.#first]! <= nowMs) this.#releaseOldest();
  }

  releaseAll(): void {
    while (this.#count > 0) this.#releaseOldest();
  }

  #releaseOldest(): void {
    const record = this.#ring[this.#first]!;
    this.#ring[this.#first] = undefined;
    this.#first = (this.#first + 1) % connectionsMax;
    this.#count -= 1;
    this.release(record);
  }
}
