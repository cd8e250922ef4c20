import type { Clock } from '../../src/base/ports.ts';

const settleTurns = 6;

interface Timer {
  readonly atMs: number;
  readonly callback: () => void;
}

/** Time that moves only when a test says so. */
export class ManualClock implements Clock {
  /** Time that passes with each look at the clock, as if work were done meanwhile. */
  lookMs = 0;
  #nowMs = 1_000_000;
  /** In the order in which they run. */
  readonly #timers: Timer[] = [];

  nowMs(): number {
    this.#nowMs += this.lookMs;
    return this.#nowMs;
  }

  setTimer(delayMs: number, callback: () => void): () => void {
    const timer = { atMs: this.#nowMs + delayMs, callback };
    this.#timers.splice(this.#timers.findLastIndex(({ atMs }) => atMs <= timer.atMs) + 1, 0, timer);
    return () => {
      const at = this.#timers.indexOf(timer);
      if (at >= 0) this.#timers.splice(at, 1);
    };
  }

  /** Time passes, and no timer runs until the next `advance`. */
  freeze(ms: number): void {
    this.#nowMs += ms;
  }

  /** Runs everything that falls due within `ms`, in order, letting promises settle after each. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    for (;;) {
      await settleUnlessIdle();
      const due = this.#timers[0];
      if (due === undefined || due.atMs > endMs) break;
      this.#timers.shift();
      this.#nowMs = Math.max(this.#nowMs, due.atMs);
      due.callback();
    }
    this.#nowMs = endMs;
    await settle();
  }
}

/** Lets promises and immediates that are due run. */
export async function settle(): Promise<void> {
  for (let turn = 0; turn < settleTurns; turn += 1)
    await new Promise((resolve) => setImmediate(resolve));
}

/** As `settle`, but stops at the first turn after which no immediate is waiting. */
async function settleUnlessIdle(): Promise<void> {
  for (let turn = 0; turn < settleTurns; turn += 1) {
    await new Promise((resolve) => setImmediate(resolve));
    if (!process.getActiveResourcesInfo().includes('Immediate')) return;
  }
}
