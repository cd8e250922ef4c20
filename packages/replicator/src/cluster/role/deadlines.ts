/** The time of one step. It notes each deadline that was checked and has not passed, so that the caller knows when to step again. */
export class Deadlines {
  readonly nowMs: number;
  /** Infinite if no deadline is ahead. */
  nextMs = Number.POSITIVE_INFINITY;

  constructor(nowMs: number) {
    this.nowMs = nowMs;
  }

  hasPassed(atMs: number): boolean {
    if (atMs > this.nowMs) this.nextMs = Math.min(this.nextMs, atMs);
    return atMs <= this.nowMs;
  }

  /** Since when a condition has held without a break; `never` while it does not hold. */
  since(isTrue: boolean, sinceMs: number): number {
    return isTrue ? Math.min(sinceMs, this.nowMs) : never;
  }
}

/** A time that does not come. */
export const never = Number.POSITIVE_INFINITY;
