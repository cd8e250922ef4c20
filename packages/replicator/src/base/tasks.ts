import { countBy, type ReplicatorCounters } from './metrics.ts';
import type { Clock, Kernel } from './ports.ts';

/** One timer for the earliest of many deadlines. */
export class Alarm {
  readonly #clock: Clock;
  readonly #ring: () => void;
  #atMs = Number.POSITIVE_INFINITY;
  #cancel: (() => void) | null = null;

  constructor(clock: Clock, ring: () => void) {
    this.#clock = clock;
    this.#ring = ring;
  }

  /** It rings then, or earlier if it is already set for an earlier time. A time in the past is due at once. */
  set(atMs: number): void {
    if (atMs >= this.#atMs) return;
    this.#cancel?.();
    this.#atMs = atMs;
    const delayMs = Math.max(0, Math.ceil(atMs - this.#clock.nowMs()));
    this.#cancel = this.#clock.setTimer(delayMs, () => {
      this.#atMs = Number.POSITIVE_INFINITY;
      this.#ring();
    });
  }

  /** It never rings again. */
  stop(): void {
    this.#cancel?.();
    this.#atMs = Number.NEGATIVE_INFINITY;
  }
}

export interface TasksDependencies {
  readonly clock: Clock;
  readonly counters: ReplicatorCounters;
  /** Checks which work is still wanted, and asks for it again. */
  readonly poll: () => void;
}

/** Runs work that is asked for again and again until it has had its effect: once at a time, with a pause between two tries. */
export class Tasks {
  readonly #retryMs: number;
  readonly #dependencies: TasksDependencies;
  readonly #alarm: Alarm;
  /** By task: until when it is not started again. Infinite while it runs. */
  readonly #busyUntilMs = new Map<string, number>();

  constructor(retryMs: number, dependencies: TasksDependencies) {
    this.#retryMs = retryMs;
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => this.#endPauses());
  }

  /**
   * @param name the label under which its failures are counted
   * @param id tells apart tasks of one name that may run together
   */
  run(name: string, work: () => Promise<unknown>, id: string | number = ''): void {
    const { clock, counters } = this.#dependencies;
    const key = `${name} ${id}`;
    if (this.#busyUntilMs.has(key)) return;
    this.#busyUntilMs.set(key, Number.POSITIVE_INFINITY);
    void work()
      .catch(() => countBy(counters.retries, name))
      .then(() => {
        const untilMs = clock.nowMs() + this.#retryMs;
        this.#busyUntilMs.set(key, untilMs);
        this.#alarm.set(untilMs);
      });
  }

  stop(): void {
    this.#alarm.stop();
  }

  #endPauses(): void {
    const { clock, poll } = this.#dependencies;
    const nowMs = clock.nowMs();
    for (const [key, untilMs] of this.#busyUntilMs) {
      if (untilMs <= nowMs) this.#busyUntilMs.delete(key);
      else this.#alarm.set(untilMs);
    }
    poll();
  }
}

/** A lock: it runs one piece of work at a time, in the order of the calls. */
export class Turns {
  /** How many pieces have yet to begin. */
  waiting = 0;
  #tail: Promise<unknown> = Promise.resolve();

  /** Runs `work` when it is its turn; resolves or rejects as it does. */
  take<T>(work: () => Promise<T>): Promise<T> {
    this.waiting += 1;
    const turn = this.#tail.then(() => {
      this.waiting -= 1;
      return work();
    });
    this.#tail = turn.catch(() => undefined);
    return turn;
  }

  /** Resolves when all work so far has ended. */
  async idle(): Promise<void> {
    await this.#tail;
  }
}

/** Looks again and again whether something is so; resolves with whether it was within `timeoutMs`. */
export async function until(
  clock: Clock,
  isSo: () => boolean,
  { timeoutMs, lookMs = 20 }: { readonly timeoutMs: number; readonly lookMs?: number },
): Promise<boolean> {
  const deadlineMs = clock.nowMs() + timeoutMs;
  while (!isSo()) {
    if (clock.nowMs() >= deadlineMs) return false;
    await pause(clock, lookMs);
  }
  return true;
}

/** Resolves when the kernel's events so far are handled, or after `timeoutMs`: a socket that overruns may drop the barrier. */
export function readEvents(
  kernel: Pick<Kernel, 'caughtUp'>,
  clock: Clock,
  timeoutMs = 500,
): Promise<void> {
  return new Promise((resolve) => {
    let cancel: (() => void) | undefined;
    let isDone = false;
    const done = (): void => {
      isDone = true;
      cancel?.();
      resolve();
    };
    kernel.caughtUp().then(done, done);
    // A kernel that is read in this thread needs no timer.
    void Promise.resolve().then(() => {
      if (!isDone) cancel = clock.setTimer(timeoutMs, resolve);
    });
  });
}

export function pause(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => void clock.setTimer(delayMs, resolve));
}

/** The next multiple of the period. Periodic work that uses it shares its wake-ups, which cost more than most of that work. */
export function nextBeatMs(nowMs: number, periodMs: number): number {
  // A timer may ring a little early.
  return (Math.floor((nowMs + 2) / periodMs) + 1) * periodMs;
}
