/** Dynamic ARP inspection disables a switch port that sends more than 15 ARP packets in a second, replies included. */
export const probesPerSecond = 8;
/** A little more than a second, because a probe leaves a little later than it is counted. */
const secondMs = 1_050;

/** Counts the probes on each physical port in a sliding window. */
export class ProbeBudget {
  readonly #windowMs: number;
  /** By port: the times of its last probes, the newest first. */
  readonly #sentAtMs = new Map<string, number[]>();

  constructor(windowMs: number = secondMs) {
    this.#windowMs = windowMs;
  }

  /** From when the window has fewer than `limit` probes. Less urgent probes have a lower limit, which leaves the rest to the others. */
  freeAtMs(port: string, limit: number): number {
    return (this.#sentAtMs.get(port)?.[limit - 1] ?? Number.NEGATIVE_INFINITY) + this.#windowMs;
  }

  spend(port: string, nowMs: number): void {
    const times = this.#sentAtMs.get(port) ?? [];
    if (times.unshift(nowMs) > probesPerSecond) times.pop();
    this.#sentAtMs.set(port, times);
  }

  clear(): void {
    this.#sentAtMs.clear();
  }
}
