import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { Turn } from './loop-share.ts';
import { PacedSocket } from './paced-socket.ts';

/** Holds about 50 of the shortest requests. */
const SLICE_BYTES = 1024;
/** The HTTP server closes a connection at the end of its input. A client such as `nc` ends its input and then waits for the response. */
const HALF_CLOSED_MS_MAX = 1000;

/** One connection to the API. It is read in turns, and its requests are served one after the other. */
export class HttpConnection extends PacedSocket {
  readonly #turn: Turn;
  /** Of the requests that are parsed and not yet answered, oldest first. */
  readonly #responses: ServerResponse[] = [];
  /** Resolves when all of them are answered. */
  #answered: Promise<void> = Promise.resolve();

  constructor(socket: Socket, remoteAddress: string | undefined, turn: Turn) {
    super(socket, remoteAddress, {
      sliceBytes: SLICE_BYTES,
      beforeSlice: () => this.#beforeSlice(),
      beforeEnd: () => this.#beforeEnd(),
    });
    this.#turn = turn;
  }

  /** Calls `handle` when the requests before this one are answered. */
  serve(response: ServerResponse, handle: () => void): void {
    const responses = this.#responses;
    const previous = responses.at(-1);
    responses.push(response);
    this.#answered = new Promise((resolve) => response.once('close', resolve));
    response.once('close', () => responses.shift());
    if (previous === undefined) handle();
    else previous.once('close', () => void this.#turn().then(() => this.writable && handle()));
  }

  /** Pipelined requests wait in the kernel's buffer, not in this process. The last one that is parsed may still need its body. */
  async #beforeSlice(): Promise<void> {
    const lastButOne = this.#responses.at(-2);
    if (lastButOne !== undefined) await new Promise((resolve) => lastButOne.once('close', resolve));
    await this.#turn();
  }

  async #beforeEnd(): Promise<void> {
    if (this.#responses.at(-1)?.headersSent !== false) return;
    await Promise.race([this.#answered, delay(HALF_CLOSED_MS_MAX, undefined, { ref: false })]);
  }
}
