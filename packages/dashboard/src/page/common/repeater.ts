/** When a repeated task runs. */
export interface RepeaterOptions {
  /** From the end of one run to the beginning of the next. */
  readonly intervalMs: number;
  /** While it says so, nothing runs. */
  readonly isPaused: () => boolean;
}

/** Runs one task over and over, never twice at a time, and at once when asked to. */
export class Repeater {
  readonly #options: RepeaterOptions;
  readonly #task: () => Promise<void>;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isRunning = false;
  #isWanted = false;

  /** @param task must not reject */
  constructor(options: RepeaterOptions, task: () => Promise<void>) {
    this.#options = options;
    this.#task = task;
  }

  /** Runs as soon as the present run is over: what it read may be older than the reason to ask. */
  trigger(): void {
    this.#isWanted = true;
    clearTimeout(this.#timer);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#isWanted && !this.#options.isPaused()) {
      this.#isWanted = false;
      await this.#task();
    }
    this.#isRunning = false;
    this.#timer = setTimeout(() => this.trigger(), this.#options.intervalMs);
  }
}
