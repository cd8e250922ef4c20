import type { FlowKeyProbe } from '@raftwall/flow-table';

const wordsMin = 16;
/** When the queue becomes empty, a buffer larger than this is freed. Only the keys of a whole table need so much, and that is rare. */
const bytesKeptMax = 1024 * 1024;

/** A FIFO queue of flow keys. The keys and their hashes are in one growing buffer, so there is no object per flow. */
export class KeyQueue {
  readonly #wordsMax: number;
  #words = new Uint32Array(wordsMin);
  #head = 0;
  #tail = 0;
  #count = 0;

  /** @param bytesMax Limits the queued keys. An IPv4 key takes 20 bytes, and an IPv6 key 44. */
  constructor(bytesMax: number) {
    this.#wordsMax = bytesMax / Uint32Array.BYTES_PER_ELEMENT;
  }

  get count(): number {
    return this.#count;
  }

  /** @returns false if the queue is full; it is then unchanged */
  push(key: FlowKeyProbe): boolean {
    if (!this.#makeRoom(1 + key.length)) return false;
    key.store(this.#words, this.#tail);
    this.#tail += 1 + key.length;
    this.#count += 1;
    return true;
  }

  /** Takes the oldest key out; false when the queue is empty. */
  shift(into: FlowKeyProbe): boolean {
    if (this.#count === 0) return false;
    this.#head += 1 + into.load(this.#words, this.#head).length;
    this.#count -= 1;
    if (this.#count === 0) this.clear();
    return true;
  }

  clear(): void {
    this.#head = 0;
    this.#tail = 0;
    this.#count = 0;
    if (this.byteLength > bytesKeptMax) this.#words = new Uint32Array(wordsMin);
  }

  /** Bytes of the buffer. */
  get byteLength(): number {
    return this.#words.byteLength;
  }

  #makeRoom(words: number): boolean {
    if (this.#tail + words <= this.#words.length) return true;
    const used = this.#tail - this.#head;
    if (used + words > this.#wordsMax) return false;
    const target =
      (used + words) * 2 > this.#words.length
        ? new Uint32Array(this.#words.length * 2)
        : this.#words;
    target.set(this.#words.subarray(this.#head, this.#tail));
    this.#words = target;
    this.#head = 0;
    this.#tail = used;
    return this.#makeRoom(words);
  }
}
