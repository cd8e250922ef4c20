import type { DatagramSource } from '../socket/datagram-source.ts';
import type { DatagramRing } from './datagram-ring.ts';

/** Whether the datagram may overtake earlier ones that are not urgent. */
export type IsUrgent = (view: DataView, offset: number, end: number) => boolean;

/** Datagrams, each after a word with its length. The positions are in words. */
interface Chunk {
  readonly words: Int32Array;
  readonly view: DataView;
  readAt: number;
  writeAt: number;
}

const CHUNK_BYTES = 256 * 1024;
/** 16 MiB, or about 90,000 conntrack events. Beyond that, datagrams wait in the socket. */
const CHUNKS_MAX = 64;

/** For a reader that is behind: passes a ring's urgent datagrams on, and keeps the others in their order for later. */
export class Backlog implements DatagramSource {
  view: DataView;
  offset = 0;
  end = 0;
  /** The datagrams that wait. */
  count = 0;
  readonly #ring: DatagramRing;
  readonly #isUrgent: IsUrgent;
  readonly #chunks: Chunk[] = [];
  #defers = false;
  /** The ring is at a datagram that has yet to be passed on. */
  #isAtNext = false;
  #opened = 0;

  constructor(ring: DatagramRing, isUrgent: IsUrgent) {
    this.view = ring.view;
    this.#ring = ring;
    this.#isUrgent = isUrgent;
  }

  get isFull(): boolean {
    return this.#chunks.length >= CHUNKS_MAX;
  }

  /**
   * The ring has new datagrams.
   *
   * @param isBehind whether the socket has more
   * @returns whether any of them is to be read now
   */
  openReceived(isBehind: boolean): boolean {
    this.#defers = isBehind || this.count > 0;
    this.#isAtNext = this.#findNext();
    return this.#isAtNext;
  }

  /** Opens the oldest waiting datagrams for reading. @returns how many */
  openWaiting(limit: number): number {
    this.#opened = Math.min(limit, this.count);
    return this.#opened;
  }

  nextDatagram(): boolean {
    if (this.#isAtNext || this.#findNext()) {
      this.#isAtNext = false;
      this.#show(this.#ring.view, this.#ring.offset, this.#ring.end);
      return true;
    }
    if (this.#opened === 0) return false;
    this.#shift();
    return true;
  }

  /** Moves the ring to its next datagram that does not wait. */
  #findNext(): boolean {
    const ring = this.#ring;
    while (ring.nextDatagram()) {
      if (!this.#defers || this.#isUrgent(ring.view, ring.offset, ring.end)) return true;
      this.#push();
    }
    return false;
  }

  #show(view: DataView, offset: number, end: number): void {
    this.view = view;
    this.offset = offset;
    this.end = end;
  }

  #push(): void {
    const { words, offset, end } = this.#ring;
    const length = wordsOf(end - offset);
    const chunk = this.#chunkFor(1 + length);
    chunk.words[chunk.writeAt] = end - offset;
    chunk.words.set(words.subarray(offset / 4, offset / 4 + length), chunk.writeAt + 1);
    chunk.writeAt += 1 + length;
    this.count += 1;
  }

  #shift(): void {
    const chunk = this.#chunks[0]!;
    const [bytes, offset] = [chunk.words[chunk.readAt]!, 4 * (chunk.readAt + 1)];
    this.#show(chunk.view, offset, offset + bytes);
    chunk.readAt += 1 + wordsOf(bytes);
    this.#opened -= 1;
    this.count -= 1;
    // The last chunk is kept for the next burst.
    if (this.count === 0) chunk.readAt = chunk.writeAt = 0;
    else if (chunk.readAt === chunk.writeAt) this.#chunks.shift();
  }

  #chunkFor(length: number): Chunk {
    const last = this.#chunks.at(-1);
    if (last !== undefined && last.writeAt + length <= last.words.length) return last;
    const words = new Int32Array(CHUNK_BYTES / 4);
    const chunk = { words, view: new DataView(words.buffer), readAt: 0, writeAt: 0 };
    this.#chunks.push(chunk);
    return chunk;
  }
}

function wordsOf(bytes: number): number {
  return (bytes + 3) >>> 2;
}
