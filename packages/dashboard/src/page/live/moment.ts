/** A point in time whose age is never too low. */
export class Moment {
  readonly wallMs = Date.now();
  readonly #monotonicMs = performance.now();

  /** The wall clock can step back, and the monotonic clock can stop while a laptop sleeps. */
  get ageMs(): number {
    return Math.max(Date.now() - this.wallMs, performance.now() - this.#monotonicMs);
  }
}
