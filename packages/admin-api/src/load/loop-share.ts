import { TimeBudget } from './time-budget.ts';

/** Of the event loop's time: for connections and requests, and for all streams of flow events together. */
const TURNS_SHARE = 1 / 3;
const FLOW_EVENTS_SHARE = 1 / 6;
/** In one iteration of the event loop, no turn starts after this time or beyond this number. */
const SLICE_MS = 1;
const SLICE_TURNS_MAX = 8;
/** Time that one queue gets before the next queue is served. */
const QUANTUM_MS = 5;

/** Resolves when the caller may do one short piece of work. */
export type Turn = () => Promise<void>;

interface Queue {
  readonly name: string;
  readonly waiting: (() => void)[];
  usedMs: number;
}

/**
 * Limits the API's share of the event loop, which also sends Raft's heartbeats and reads the kernel's events.
 *
 * Every piece of API work first waits for a turn. A turn starts in an immediate of its own. Node.js runs all promise callbacks
 * before the next immediate, so that one can measure what the turn has cost. Queues are served round-robin by time.
 */
export class LoopShare {
  /** Flow events cannot wait for a turn. They are dropped while this budget is used up. */
  readonly flowEvents: TimeBudget;
  readonly #budget: TimeBudget;
  readonly #nowMs: () => number;
  /** The first one is being served. */
  readonly #queues = new Map<string, Queue>();
  #running: { readonly queue: Queue; readonly startMs: number } | null = null;
  #sliceMs = 0;
  #isScheduled = false;

  /** @param nowMs A monotonic clock. */
  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
    this.#budget = new TimeBudget(TURNS_SHARE, nowMs);
    this.flowEvents = new TimeBudget(FLOW_EVENTS_SHARE, nowMs);
  }

  /** Waits in the queue of that name. The turn lasts until the caller next waits for a timer, for I/O or for another turn. */
  turn(name: string): Promise<void> {
    return new Promise((resolve) => {
      const queue = this.#queues.get(name) ?? { name, waiting: [], usedMs: 0 };
      this.#queues.set(name, queue);
      queue.waiting.push(resolve);
      if (!this.#isScheduled) this.#schedule();
    });
  }

  #schedule(): void {
    this.#isScheduled = this.#queues.size > 0;
    if (!this.#isScheduled) return;
    const { waitMs } = this.#budget;
    if (waitMs > 0) setTimeout(() => this.#queueSlice(), waitMs);
    else this.#queueSlice();
  }

  #queueSlice(): void {
    this.#sliceMs = 0;
    for (let turn = 0; turn < SLICE_TURNS_MAX; turn += 1) {
      setImmediate(() => {
        this.#endTurn();
        if (this.#sliceMs < SLICE_MS) this.#startTurn();
      });
    }
    setImmediate(() => {
      this.#endTurn();
      this.#schedule();
    });
  }

  #startTurn(): void {
    const [queue] = this.#queues.values();
    if (queue === undefined) return;
    this.#running = { queue, startMs: this.#nowMs() };
    queue.waiting.shift()?.();
  }

  #endTurn(): void {
    if (this.#running === null) return;
    const { queue, startMs } = this.#running;
    const workMs = this.#nowMs() - startMs;
    this.#running = null;
    this.#budget.charge(workMs);
    this.#sliceMs += workMs;
    queue.usedMs += workMs;
    if (queue.waiting.length > 0 && queue.usedMs < QUANTUM_MS) return;
    this.#queues.delete(queue.name);
    queue.usedMs = 0;
    if (queue.waiting.length > 0) this.#queues.set(queue.name, queue);
  }
}

/** Passes on each item in a turn of its own. */
export async function* inTurns<T>(
  items: AsyncIterable<T> | Iterable<T>,
  turn: Turn,
): AsyncGenerator<T> {
  for await (const item of items) {
    await turn();
    yield item;
  }
}
