/** The first byte in each direction of a link, before TLS. */
export const linkMarker = 0xd1;
export const messageBytesMax = 1024 * 1024;
const headerBytes = 4;

/** A message after its length, so that it takes one write. */
export function frameOf(bytes: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(headerBytes + bytes.length);
  frame.writeUInt32BE(bytes.length);
  frame.set(bytes, headerBytes);
  return frame;
}

/** Cuts a stream into messages. They stay valid, and are copied only if a frame spans chunks. */
export class FrameReader {
  bytesMax: number;
  readonly #onMessage: (bytes: Buffer) => void;
  /** The next message's length, from the header bytes that have arrived. */
  #length = 0;
  #headerBytesRead = 0;
  #partial: Buffer | null = null;
  #filled = 0;

  constructor(bytesMax: number, onMessage: (bytes: Buffer) => void) {
    this.bytesMax = bytesMax;
    this.#onMessage = onMessage;
  }

  /** @returns false if a message is longer than `bytesMax` */
  push(chunk: Buffer): boolean {
    for (let at = 0; at < chunk.length; ) {
      for (; this.#headerBytesRead < headerBytes; this.#headerBytesRead++) {
        if (at === chunk.length) return true;
        this.#length = this.#length * 256 + chunk[at++]!;
      }
      if (this.#length > this.bytesMax) return false;
      const part = chunk.subarray(at, at + this.#length - this.#filled);
      at += part.length;
      if (part.length === this.#length) this.#deliver(part);
      else {
        this.#partial ??= Buffer.allocUnsafe(this.#length);
        this.#filled += part.copy(this.#partial, this.#filled);
        if (this.#filled === this.#length) this.#deliver(this.#partial);
      }
    }
    return true;
  }

  #deliver(message: Buffer): void {
    this.#length = 0;
    this.#headerBytesRead = 0;
    this.#partial = null;
    this.#filled = 0;
    this.#onMessage(message);
  }
}
