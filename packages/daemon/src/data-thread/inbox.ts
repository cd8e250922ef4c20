/** Beyond it all waiting messages run, so that a flood of events cannot starve the main thread. */
const waitMsMax = 20;

/**
 * Runs the main thread's messages in order, one in each turn of the event loop. Node.js would run a whole backlog, such as a resync's
 * writes, while new flows and held packets wait. The main thread limits its requests in flight.
 */
export class Inbox<Message> {
  readonly #handle: (message: Message) => void;
  readonly #waiting: { readonly message: Message; readonly dueMs: number }[] = [];

  constructor(handle: (message: Message) => void) {
    this.#handle = handle;
  }

  add(message: Message): void {
    const dueMs = performance.now() + waitMsMax;
    if (this.#waiting.push({ message, dueMs }) === 1) setImmediate(this.#turn);
  }

  readonly #turn = (): void => {
    const waiting = this.#waiting;
    const count = waiting[0]!.dueMs <= performance.now() ? waiting.length : 1;
    for (const { message } of waiting.splice(0, count)) this.#handle(message);
    if (waiting.length > 0) setImmediate(this.#turn);
  };
}
