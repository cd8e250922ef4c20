import { errorText } from '../common/format.ts';
import { Moment } from './moment.ts';
import { onTicks } from './ticks.ts';

export interface FeedOptions<T> {
  /** From the end of one request to the start of the next. */
  readonly intervalMs: number;
  /** No request starts while this is true. */
  readonly isPaused: () => boolean;
  readonly read: () => Promise<T>;
  /** Called with each answer, and with null after a reset. */
  readonly show: (value: T | null) => void;
}

export interface Answer<T> {
  readonly value: T;
  readonly at: Moment;
}

export interface Failure {
  readonly error: unknown;
  readonly text: string;
}

/** Repeats one request, never twice at a time, and keeps its last good answer. */
export class Feed<T> {
  /** Called after each answer, failure and reset. */
  onChange: () => void = () => undefined;
  readonly #options: FeedOptions<T>;
  readonly #signal: AbortSignal;
  #answer: Answer<T> | null = null;
  #failure: Failure | null = null;
  #waitingSince: Moment | null = null;
  #lastEnd: Moment | null = null;
  #resets = 0;
  #isRunning = false;
  #isWanted = false;

  /** @param signal stops the feed; it shows nothing after that */
  constructor(options: FeedOptions<T>, signal: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
    onTicks(() => this.#poll(), signal);
  }

  get intervalMs(): number {
    return this.#options.intervalMs;
  }

  get answer(): Answer<T> | null {
    return this.#answer;
  }

  /** The newest one since the last good answer. */
  get failure(): Failure | null {
    return this.#failure;
  }

  /** Since the first request after the last good answer; 0 if there was none. */
  get waitedMs(): number {
    return this.#waitingSince?.ageMs ?? 0;
  }

  /** Sends the request as soon as the running one has ended, whose answer may be older than the reason to refresh. */
  refresh(): void {
    this.#isWanted = true;
    this.#poll();
  }

  /** Call it when the request has changed. No answer to the earlier request stays, or is shown later. */
  reset(): void {
    this.#resets += 1;
    this.#answer = null;
    this.#failure = null;
    this.#waitingSince = null;
    this.#options.show(null);
    this.onChange();
    this.refresh();
  }

  #poll(): void {
    const { intervalMs, isPaused } = this.#options;
    if (this.#isRunning || this.#signal.aborted || isPaused()) return;
    const isDue = this.#lastEnd === null || this.#lastEnd.ageMs >= intervalMs;
    if (isDue || this.#isWanted) void this.#run();
  }

  async #run(): Promise<void> {
    const resets = this.#resets;
    const isRelevant = (): boolean => resets === this.#resets && !this.#signal.aborted;
    this.#isRunning = true;
    this.#isWanted = false;
    this.#waitingSince ??= new Moment();
    try {
      const value = await this.#options.read();
      if (isRelevant()) this.#take(value);
    } catch (error) {
      if (isRelevant()) this.#failure = { error, text: errorText(error) };
    }
    this.#isRunning = false;
    this.#lastEnd = new Moment();
    if (isRelevant()) this.onChange();
    this.#poll();
  }

  /** An answer that cannot be shown is a failure, and leaves the earlier one to age. */
  #take(value: T): void {
    this.#options.show(value);
    this.#answer = { value, at: new Moment() };
    this.#failure = null;
    this.#waitingSince = null;
  }
}
