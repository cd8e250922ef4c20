import { fullPauseMsPerEntry } from '../../base/options.ts';
import type { GroupContext } from '../group-context.ts';
import type { Scan, Truth } from './scan.ts';

const pauseSecondsMax = 600;
/** A look-up costs as much as so many entries of a dump. */
const lookupCost = 3;
/** While nothing changes, this many pauses lie between two full resyncs. */
const pausesAtRest = 6;
const restPollMs = 1_000;

type Context = Pick<GroupContext, 'clock' | 'counters' | 'kernel' | 'options'>;

/** Decides whether a periodic resync reads the whole kernel. With a large table, most only check the flows that are near their deadline. */
export class FullPace {
  readonly #context: Context;
  #dueMs = 0;
  #dropsSeen = 0;
  #isFullRequired = false;
  /** Until then, a full resync waits while `#changes` is as it was before the last one. */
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

  /** A full resync begins. It may miss what happens from now on. */
  begin(): void {
    [this.#dueMs, this.#isFullRequired, this.#dropsSeen] = [0, false, this.#drops];
    [this.#restUntilMs, this.#changesSeen] = [0, this.#changes];
  }

  /** A full resync has ended. */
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
    // No packet renews a standby's established connections.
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

  /** It differs after any event or commit. The count shows the entries that have come or gone without an event. */
  get #changes(): string {
    const { counters, kernel } = this.#context;
    const { events, operationsApplied, earlyCopies } = counters;
    return JSON.stringify([events, operationsApplied, earlyCopies, kernel.count()]);
  }

  /** The flows that were left to a resync. */
  get #drops(): number {
    const { tableFull, malformedMessages, relayDropped } = this.#context.counters;
    return tableFull + malformedMessages + relayDropped;
  }
}
