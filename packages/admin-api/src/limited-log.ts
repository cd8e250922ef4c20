import type { ApiLogger } from './logger.ts';

const periodMs = 60_000;
const linesMax = 20;
const sourcesMax = 5;
const messageLengthMax = 400;

/** Cuts a text from the network to `lengthMax` characters, and adds its length. */
export function shortened(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  return `${text.slice(0, lengthMax)}... (${text.length} characters)`;
}

/** For events that anyone on the network can cause: it logs 20 a minute, and one summary of the others. */
export class LimitedLog {
  readonly #subject: string;
  readonly #logger: ApiLogger | null;
  /** The first ones of the omitted events. */
  readonly #sources = new Set<string>();
  #events = 0;
  #timer: NodeJS.Timeout | undefined;

  /** @param subject The events, as a plural noun. */
  constructor(subject: string, logger: ApiLogger | null) {
    this.#subject = subject;
    this.#logger = logger;
  }

  /**
   * @param source An address or a name for the summary, if one is known.
   * @param details The caller limits their size.
   */
  write(level: keyof ApiLogger, source: string | null, details: object, message: string): void {
    if (this.#events === 0) this.#timer = setTimeout(() => this.flush(), periodMs).unref();
    this.#events += 1;
    if (this.#events <= linesMax) {
      this.#logger?.[level](details, shortened(message, messageLengthMax));
      return;
    }
    if (this.#events === linesMax + 1) {
      this.#logger?.warn(
        {},
        `Too many ${this.#subject}. Further ones are only counted, for up to a minute.`,
      );
    }
    if (source !== null && this.#sources.size < sourcesMax) this.#sources.add(source);
  }

  /** Logs the summary now, and starts a new period. */
  flush(): void {
    const [omitted, sources] = [this.#events - linesMax, [...this.#sources]];
    clearTimeout(this.#timer);
    this.#events = 0;
    this.#sources.clear();
    if (omitted > 0)
      this.#logger?.warn({ omitted, sources }, `${omitted} more ${this.#subject} were not logged`);
  }
}
