import type { TableContext } from '../group-context.ts';
import { fullPauseMsPerEntry } from '../options.ts';
import type { Scan, Truth } from './scan.ts';

const pauseSecondsMax = 600;
/** A look-up costs as much as so many entries of a dump. */
const lookupCost = 3;

/** Decides whether a periodic resync reads the whole kernel. With a large table, most only check the flows that are near their deadline. */
export class FullPace {
  readonly #context: TableContext;
  #dueMs = 0;
  #dropsSeen = 0;
  #isDoubted = false;

  constructor(context: TableContext) {
    this.#context = context;
  }

  get isDue(): boolean {
    return this.#context.clock.nowMs() >= this.#dueMs || this.#drops !== this.#dropsSeen;
  }

  /** The kernel may differ from the table in any flow. */
  doubt(): void {
    this.#dueMs = 0;
    this.#isDoubted = true;
  }

  /** A full resync begins. It may miss what happens from now on. */
  begin(): void {
    [this.#dueMs, this.#isDoubted, this.#dropsSeen] = [0, false, this.#drops];
  }

  /** A full resync has ended. */
  plan(scan: Scan, truth: Truth): void {
    const { clock, options, kernel } = this.#context;
    const { entries } = scan.progress;
    if (
      this.#isDoubted ||
      scan.hasSurprises ||
      scan.isUnclean ||
      lookupCost * scan.nearRows > entries
    )
      return;
    // No packet renews a standby's established connections.
    const leftSeconds =
      truth === 'table'
        ? Math.min(scan.farSeconds, kernel.timeouts().tcpEstablishedSeconds)
        : Infinity;
    const pauseMs = entries * (options.reconciler.fullPauseMsPerEntry ?? fullPauseMsPerEntry);
    this.#dueMs =
      clock.nowMs() + Math.min(pauseMs, 1_000 * Math.min(pauseSecondsMax, leftSeconds / 3));
  }

  /** The flows that were left to a resync. */
  get #drops(): number {
    const { tableFull, malformedMessages, relayDropped } = this.#context.counters;
    return tableFull + malformedMessages + relayDropped;
  }
}
