import { type PollHandle, pollReadable } from './libc.ts';

/** The garbage collector would close a handle that nothing refers to. */
const openHandles = new Set<PollHandle>();

/** Calls back in each turn of the event loop in which a descriptor has data or an error. It starts at once. */
export class ReadWatch {
  readonly #handle: PollHandle;
  readonly #onReadable: () => void;
  #isWatching = true;

  /** @param onReadable Must call `start` or `stop`, because an error such as an overrun stops the watch. */
  constructor(fd: number, onReadable: () => void) {
    this.#onReadable = onReadable;
    this.#handle = pollReadable(fd, this.#onPoll);
    openHandles.add(this.#handle);
  }

  start(): void {
    if (this.#isWatching || !openHandles.has(this.#handle)) return;
    this.#isWatching = true;
    this.#handle.start(this.#onPoll);
  }

  stop(): void {
    if (this.#isWatching) this.#handle.stop();
    this.#isWatching = false;
  }

  /** Call it before the descriptor is closed. One more callback may follow. */
  close(): void {
    this.#isWatching = false;
    if (openHandles.delete(this.#handle)) this.#handle.close();
  }

  readonly #onPoll = (status: number): void => {
    if (status < 0) this.#isWatching = false;
    // koffi calls outside of a callback scope, where promises do not continue and exceptions are not reported.
    setImmediate(this.#onReadable);
  };
}
