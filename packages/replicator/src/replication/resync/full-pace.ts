import { fullPauseMsPerEntry } from '../../base/options.ts';
import type { GroupContext } from '../group-context.ts';
import type { Scan, Truth } from './scan.ts';

const pauseSecondsMax = 600;
/** A look-up costs as much as so many entries of a dump. */
const lookupCost = 3;
/** While no flow changes, the pause between two full resyncs is this many times as long. */
const pausesAtRest = 6;
const restPollMs = 1_000;

type Context = Pick<GroupContext, 'clock' | 'counters' | 'kernel' | 'options'>;

/** Decides whether a periodic resync reads the whole kernel. With a large table, most only check the flows that are near their deadline. */
export class FullPace {
  readonly #context: Context;
  #dueMs = 0;
  #dropsSeen = 0;
  #isFullRequired = false;
  /** Until this time, a full resync is put off as long as `#changes` is still `#changesSeen`, its value at the start of the last one. */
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

  /** The kernel may differ from the table in any flow. */
  requireFull(): void {
    this.#dueMs = this.#restUntilMs = 0;
    this.#isFullRequired = true;
  }

  /** A full resync begins. It may miss later changes and drops, so those count toward the next one. */
  begin(): void {
    [this.#dueMs, this.#isFullRequired, this.#dropsSeen] = [0, false, this.#drops];
    [this.#restUntilMs, this.#changesSeen] = [0, this.#changes];
  }

  /** Plans the next full resync after one has ended. It stays due at once if this one found unexpected flows, or look-ups would cost more. */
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

  /** How many flows or messages have been dropped so far. Only a full resync finds their flows. */
  get #drops(): number {
    const { tableFull, malformedMessages, relayDropped } = this.#context.counters;
    return tableFull + malformedMessages + relayDropped;
  }
}
