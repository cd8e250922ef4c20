import { fstatSync, writeSync } from 'node:fs';
import type { WriteStream } from 'node:tty';

const STDOUT_FD = 1;
/** A pipe takes this much without blocking. */
const directBytesMax = 65_536;

/** stdout. Creating `process.stdout` takes a sixth of Node's startup time, so short output to a pipe or a file bypasses it. */
export class StandardOutput {
  readonly #onError: () => void;
  #stream: WriteStream | null = null;
  #directBytes = 0;

  constructor(onError: () => void) {
    this.#onError = onError;
  }

  /** null if stdout is no terminal. */
  get terminal(): WriteStream | null {
    return fstatSync(STDOUT_FD).isCharacterDevice() && this.#open().isTTY ? this.#open() : null;
  }

  async write(text: string): Promise<void> {
    const rest = this.#stream === null ? this.#writeDirectly(Buffer.from(text)) : text;
    if (rest.length === 0) return;
    await new Promise<void>((resolve, reject) => {
      this.#open().write(rest, (error) => (error ? reject(error) : resolve()));
    });
  }

  /** @returns the bytes that are left for the stream, which also reports any error */
  #writeDirectly(bytes: Buffer): Buffer {
    this.#directBytes += bytes.length;
    if (this.#directBytes > directBytesMax) return bytes;
    try {
      return bytes.subarray(writeSync(STDOUT_FD, bytes));
    } catch {
      return bytes;
    }
  }

  #open(): WriteStream {
    this.#stream ??= process.stdout.on('error', this.#onError);
    return this.#stream;
  }
}
