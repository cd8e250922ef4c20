import type { Problem } from '../views/health.ts';

/** Two firewalls may be MASTER for less than this in an ordinary failover. */
const lastingMs = 900;
/** By then each MASTER has reported again. */
const keptMs = 1_000;

/**
 * In a split brain of three firewalls, the fenced MASTER yields to the standby that it still hears. For a moment the reports then look like
 * an ordinary failover, although the split brain goes on.
 */
export class SplitBrainMemory {
  #problems: readonly Problem[] = [];
  #firstMs = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  /** @returns the split brains that `problems` lacks, and that may not be over */
  missingIn(problems: readonly Problem[], nowMs: number): readonly Problem[] {
    const found = problems.filter(({ code }) => code === 'split-brain');
    const isKept = this.#lastMs - this.#firstMs >= lastingMs && nowMs - this.#lastMs < keptMs;
    if (found.length === 0 && isKept) return this.#problems;
    if (this.#problems.length === 0) this.#firstMs = nowMs;
    if (found.length > 0) this.#lastMs = nowMs;
    this.#problems = found;
    return [];
  }
}
