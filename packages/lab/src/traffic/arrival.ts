import { connect, type Socket } from 'node:net';
import { NumberedStream } from './numbered-stream.ts';

const SEND_INTERVAL_MS = 500;
const CONNECT_TIMEOUT_MS = 5000;

/** Where a connection goes, and optionally its source address. */
export interface ArrivalTarget {
  readonly host: string;
  readonly port: number;
  readonly localAddress?: string;
}

/** The outcome of one connection. */
export interface ArrivalOutcome {
  readonly port: number;
  /** As `Date.now()` on the client. */
  readonly begunAtMs: number;
  /** null: it never opened. */
  readonly establishedAtMs: number | null;
  /** Whether the server has ever echoed a number. */
  readonly wasAnswered: boolean;
  /** An error code, or `silent`; null: it works. */
  readonly failure: string | null;
}

/** The client's end of one connection, which stays open and sends numbers. */
export class Arrival {
  readonly #port: number;
  readonly #begunAtMs = Date.now();
  readonly #socket: Socket;
  readonly #stream = new NumberedStream();
  #establishedAtMs: number | null = null;
  #timer: NodeJS.Timeout;

  constructor(target: ArrivalTarget) {
    const stream = this.#stream;
    this.#port = target.port;
    this.#socket = connect({ ...target, noDelay: true }, () => this.#establish())
      .setEncoding('latin1')
      .on('data', (text: string) => stream.take(text.replaceAll('.', '')))
      .on('error', (error: NodeJS.ErrnoException) => stream.fail(error.code ?? error.message))
      .on('close', () => {
        clearInterval(this.#timer);
        stream.fail('closed');
      });
    this.#timer = setTimeout(() => this.#socket.destroy(new Error('timeout')), CONNECT_TIMEOUT_MS);
  }

  /** Whether it has failed, or has answered since {@link probe}. */
  get isDecided(): boolean {
    return this.#stream.survived || this.#stream.fault !== null;
  }

  /** Only the answer to a number that is sent from now on proves that it works. */
  probe(): void {
    this.#stream.mark();
    if (this.#socket.readyState === 'open') this.#send();
  }

  outcome(): ArrivalOutcome {
    const { survived, fault, echoed } = this.#stream.report();
    const failure = survived ? null : (fault ?? 'silent');
    return {
      port: this.#port,
      begunAtMs: this.#begunAtMs,
      establishedAtMs: this.#establishedAtMs,
      wasAnswered: echoed > 0,
      failure,
    };
  }

  #establish(): void {
    this.#establishedAtMs = Date.now();
    clearTimeout(this.#timer);
    this.#timer = setInterval(() => this.#send(), SEND_INTERVAL_MS);
    this.#send();
  }

  #send(): void {
    this.#socket.write(this.#stream.next());
  }
}
