export interface RateStep {
  /** Flows a second that the load created. */
  readonly reached: number;
  /** Flows that the worst standby lacked. */
  readonly missing: number;
}

const stepsMax = 5;

/** Finds the highest rate without missing flows in few steps. */
export class RateSearch {
  /** Flows a second for the next step. */
  offer: number;
  best = 0;
  isDone = false;
  #lowestFailed = Number.POSITIVE_INFINITY;
  #steps = 0;

  constructor(offer: number) {
    this.offer = Math.round(offer);
  }

  add({ reached, missing }: RateStep): void {
    this.#steps += 1;
    if (missing === 0) this.best = Math.max(this.best, reached);
    else this.#lowestFailed = Math.min(this.#lowestFailed, reached);
    // The daemons have priority, so the load falls behind when the cores are full.
    const isSaturated = missing === 0 && reached < 0.95 * this.offer;
    this.isDone = isSaturated || this.best >= 0.85 * this.#lowestFailed || this.#steps === stepsMax;
    const between = Math.max(0.75 * this.#lowestFailed, (this.best + this.#lowestFailed) / 2);
    this.offer = Math.round(Math.min(1.5 * this.offer, between));
  }
}
