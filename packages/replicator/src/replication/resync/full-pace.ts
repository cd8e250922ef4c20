import { fullPauseMsPerEntry } from '../../base/options.ts';
import type { GroupContext } from '../group-context.ts';
import type { Scan, Truth } from './scan.ts';

const pauseSecondsMax = 600;
/** One look-up costs as much as reading this many entries in a dump. */
const lookupCost = 3;
/** While no flow changes, the pause between two full resyncs is this many times as long. */
const pausesAtRest = 6;
const restPollMs = 1_000;

type Context = Pick<GroupContext, 'clock' | 'counters' | 'kernel' | 'options'>;

/**
 * Decides whether a periodic resync is a *full* one, which dumps the whole kernel. With a large table, most resyncs only look up the flows
 * that are near their expiry.
 */
export class FullPace {
  readonly #context: Context;
  #dueMs = 0;
  #dropsSeen = 0;
  #isFullRequired = false;
  /**
   * Until this time, the next full resync is put off while nothing has changed: while `#changes` equals `#changesSeen`, which was taken
   * when the last full resync began.
   */
  #restUntilMs = 0;
  #changesSeen = '';

  constructor(context: Context) {
    this.#context = context;
  }

  get isDue(): boolean {
    const nowMs = this.#context.clock.nowMs();
    const isAtRest =
      nowMs >= this.#dueMs && nowMs < this.#restUntilMs && this.#changes === this.#changesSeen;
    if (isAtRest) this.#dueMs = nowMs + restPollMs;
    return nowMs >= this.#dueMs || this.#drops !== this.#dropsSeen;
  }

  /** Makes the next resync a full one, because the kernel may differ from the table in any flow. */
  requireFull(): void {
    this.#dueMs = this.#restUntilMs = 0;
    this.#isFullRequired = true;
  }

  /** A full resync begins. It may miss changes and drops (`#drops`) that happen from now on, so those are reasons for another full resync. */
  begin(): void {
    [this.#dueMs, this.#isFullRequired, this.#dropsSeen] = [0, false, this.#drops];
    [this.#restUntilMs, this.#changesSeen] = [0, this.#changes];
  }

  /**
   * A full resync has ended, and this sets the time of the next. There is no pause if `scan` found unexpected flows, or if so many flows
   * are near their expiry that their look-ups would cost more than a dump.
   */
  plan(scan: Scan, truth: Truth): void {
    const { clock, options, kernel } = this.#context;
    const { entries } = scan.progress;
    if (
      this.#isFullRequired ||
      scan.hasSurprises ||
      scan.isUnclean ||
      lookupCost * scan.nearRows > entries
    )
      return;
    // No packet renews a standby's established connections, so the next full resync must come well before the first of them expires.
    const leftSeconds =
      truth === 'table'
        ? Math.min(scan.farSeconds, kernel.timeouts().tcpEstablishedSeconds)
        : Infinity;
    const pauseMsMax = 1_000 * Math.min(pauseSecondsMax, leftSeconds / 3);
    const msPerEntry = options.resync.fullPauseMsPerEntry ?? fullPauseMsPerEntry;
    const pauseMs = Math.min(entries * msPerEntry, pauseMsMax);
    this.#dueMs = clock.nowMs() + pauseMs;
    if (!scan.hasSilentFlows)
      this.#restUntilMs = clock.nowMs() + Math.min(pausesAtRest * pauseMs, pauseMsMax);
  }

  /** A fingerprint that changes with every event and commit. The kernel's count covers the entries that come or go without an event. */
  get #changes(): string {
    const { counters, kernel } = this.#context;
    const { events, operationsApplied, earlyCopies } = counters;
    return JSON.stringify([events, operationsApplied, earlyCopies, kernel.count()]);
  }

  /** How many flows or messages have been dropped so far. Only a full resync finds the flows that are missing as a result. */
  get #drops(): number {
    const { tableFull, malformedMessages, relayDropped } = this.#context.counters;
    return tableFull + malformedMessages + relayDropped;
  }
}
