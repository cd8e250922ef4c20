import type { Clock } from 'raft-ts';

/** The clock of one process. Its callbacks wait while it is frozen, and are dropped when it is dead. */
export class SimProcess implements Clock {
  readonly #clock: Clock;
  /** null while it runs. */
  #postponed: (() => void)[] | null = null;
  #isAlive = true;
  #frozenAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isRunning(): boolean {
    return this.#isAlive && this.#postponed === null;
  }

  /** For how long it has been frozen. */
  get frozenMs(): number {
    return this.#postponed === null ? 0 : this.nowMs() - this.#frozenAtMs;
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  setTimer(delayMs: number, callback: () => void): () => void {
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled) return;
      if (this.isRunning) callback();
      else this.#postponed?.push(fire);
    };
    const cancel = this.#clock.setTimer(delayMs, fire);
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  defer(callback: () => void): void {
    this.setTimer(0, callback);
  }

  /** Input from outside: handled at once if the process runs. */
  deliver(callback: () => void): void {
    if (this.isRunning) callback();
    else this.#postponed?.push(() => this.deliver(callback));
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.setTimer(delayMs, resolve));
  }

  freeze(): void {
    if (this.isRunning) [this.#postponed, this.#frozenAtMs] = [[], this.nowMs()];
  }

  thaw(): void {
    const postponed = this.#postponed ?? [];
    this.#postponed = null;
    for (const callback of postponed) this.#clock.defer(callback);
  }

  kill(): void {
    this.#isAlive = false;
    this.#postponed = null;
  }
}
