/** Unused time accumulates up to this much, so that occasional requests never wait. */
const CREDIT_MS_MAX = 50;
/** A longer measurement means that the process was stopped meanwhile. */
const CHARGE_MS_MAX = 200;

/** A token bucket of time on the event loop. */
export class TimeBudget {
  readonly #share: number;
  readonly #nowMs: () => number;
  #creditMs = CREDIT_MS_MAX;
  #refilledAtMs: number;

  /** @param share Of the time that passes, between 0 and 1. @param nowMs A monotonic clock. */
  constructor(share: number, nowMs: () => number) {
    this.#share = share;
    this.#nowMs = nowMs;
    this.#refilledAtMs = nowMs();
  }

  /** Milliseconds until more work may start; 0 for now. */
  get waitMs(): number {
    this.#refill();
    return Math.max(0, -this.#creditMs / this.#share);
  }

  /** Accounts for work that has just ended. */
  charge(workMs: number): void {
    this.#refill();
    this.#creditMs -= Math.min(workMs, CHARGE_MS_MAX);
  }

  #refill(): void {
    const nowMs = this.#nowMs();
    const earnedMs = (nowMs - this.#refilledAtMs) * this.#share;
    this.#creditMs = Math.min(CREDIT_MS_MAX, this.#creditMs + earnedMs);
    this.#refilledAtMs = nowMs;
  }
}
