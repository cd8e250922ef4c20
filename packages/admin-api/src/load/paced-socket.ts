import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

export interface Pacing {
  /** Input that is passed on at a time. */
  readonly sliceBytes: number;
  /** Resolves when the next slice may be passed on. */
  readonly beforeSlice: () => Promise<void>;
  /** Resolves when the end of the input may be passed on. */
  readonly beforeEnd: () => Promise<void>;
}

type Callback = (error?: Error | null) => void;

/**
 * A socket whose input arrives in slices. On a native socket, the HTTP and TLS parsers of Node.js process all input of all
 * connections before the event loop continues.
 */
export class PacedSocket extends Duplex {
  readonly remoteAddress: string | undefined;
  readonly #socket: Socket;
  readonly #input: AsyncIterator<Buffer>;

  constructor(socket: Socket, remoteAddress: string | undefined, pacing: Pacing) {
    // No read-ahead: buffered slices would be parsed all at once.
    super({ allowHalfOpen: socket.allowHalfOpen, readableHighWaterMark: 1 });
    this.remoteAddress = remoteAddress;
    this.#socket = socket;
    this.#input = this.#slices(pacing);
    socket.on('timeout', () => this.emit('timeout'));
    socket.on('error', () => this.destroy());
    socket.on('close', () => this.destroy());
  }

  /** The HTTP server limits idle time with this. */
  setTimeout(milliseconds: number): this {
    this.#socket.setTimeout(milliseconds);
    return this;
  }

  /** The HTTP server calls this after the last response. */
  destroySoon(): void {
    this.end(() => this.destroy());
  }

  override _read(): void {
    this.#input.next().then(
      ({ done, value }) => this.push(done ? null : value),
      () => this.destroy(),
    );
  }

  override _writev(chunks: { chunk: Buffer }[], callback: Callback): void {
    this.#socket.cork();
    for (const [i, { chunk }] of chunks.entries()) {
      this.#socket.write(chunk, i === chunks.length - 1 ? callback : undefined);
    }
    this.#socket.uncork();
  }

  override _final(callback: Callback): void {
    this.#socket.end(() => callback());
  }

  override _destroy(error: Error | null, callback: Callback): void {
    this.#socket.destroy();
    callback(error);
  }

  async *#slices({ sliceBytes, beforeSlice, beforeEnd }: Pacing): AsyncGenerator<Buffer> {
    const chunks: AsyncIterable<Buffer> = this.#socket.iterator({ destroyOnReturn: false });
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += sliceBytes) {
        await beforeSlice();
        if (this.destroyed) return;
        yield chunk.subarray(at, at + sliceBytes);
      }
    }
    await beforeEnd();
  }
}
