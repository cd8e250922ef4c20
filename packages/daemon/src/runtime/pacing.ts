import { setImmediate } from 'node:timers/promises';
import { Turns } from '@raftwall/replicator/tasks';

const pollMsMin = 1_900;
/** A poll may take one part in so many of the time. */
const pollParts = 3_000;
const listingShare = 0.02;
const listingBurstMs = 10_000;
const sliceMs = 4;

/** Spaces a periodic check by its cost. The cheapest of the last three runs counts, because the others may have been preempted. */
export class PollPace {
  #costsMs = [0, 0, 0];
  #dueMs = 0;

  get isDue(): boolean {
    return performance.now() >= this.#dueMs;
  }

  /** @param sharers the number of checks that share one budget */
  ran(startMs: number, sharers = 1): void {
    this.#costsMs = [...this.#costsMs.slice(1), performance.now() - startMs];
    this.#dueMs = startMs + Math.max(pollMsMin, Math.min(...this.#costsMs) * pollParts * sharers);
  }
}

/** Limits the listings that follow changes: a few run at once, and continuous changes get 2 % of the time. */
export class ListingBudget {
  #paidAtMs = 0;
  #share = listingShare;

  get isAvailable(): boolean {
    return (this.#paidAtMs - performance.now()) * this.#share < listingBurstMs;
  }

  /** @param sharers the number of budgets that divide the share */
  ran(startMs: number, sharers = 1): void {
    const debtMs =
      Math.max(0, this.#paidAtMs - startMs) * this.#share + performance.now() - startMs;
    this.#share = listingShare / Math.max(1, sharers);
    this.#paidAtMs = startMs + debtMs / this.#share;
  }
}

/** Runs a generator to its end, and lets the event loop run every few milliseconds. */
export async function inSlices<Item, Result>(
  steps: Iterator<Item, Result>,
  visit?: (item: Item) => void,
): Promise<Result> {
  for (let startMs = performance.now(); ; ) {
    const step = steps.next();
    if (step.done) return step.value;
    visit?.(step.value);
    if (performance.now() - startMs < sliceMs) continue;
    await setImmediate();
    startMs = performance.now();
  }
}

/** Runs a task one at a time. All calls during a run share the next run. */
export function coalesced(task: () => Promise<void>): () => Promise<void> {
  const turns = new Turns();
  let next: Promise<void> | null = null;
  return () => {
    next ??= turns.take(() => {
      next = null;
      return task();
    });
    return next;
  };
}
