/** Slot numbers below this: what an index has bits for. */
const SLOTS_MAX = 2 ** 28 - 1;
const NO_SEGMENT = new Uint32Array(0);

/** What is known of the segments whose slots have the same size. */
interface SlotSize {
  readonly words: number;
  /** No segment below this one has room. */
  roomHint: number;
  /** Segments without a live slot. */
  empty: number;
}

/**
 * Slots in segments of a fixed number, all of a segment of the same size. A slot never moves. The lowest segment with room is
 * filled first, so that high ones drain while flows come and go; an empty segment is given back (one of each size is kept
 * against flapping). All words of a free slot but the second are zero.
 */
export class SlotArena {
  readonly #shift: number;
  readonly #mask: number;
  readonly #sizes: readonly SlotSize[];
  readonly #segments: Uint32Array[] = [];
  /** Per segment: size of its slots, live slots, slots ever used (those behind are untouched), first free slot + 1 of a list through word 1. */
  readonly #sizeOf: SlotSize[] = [];
  readonly #live: number[] = [];
  readonly #used: number[] = [];
  readonly #free: number[] = [];
  #byteLength = 0;
  #size = 0;

  /**
   * @param segmentShift log2 of the slots in a segment.
   * @param slotWords the sizes that slots may have.
   */
  constructor(segmentShift: number, slotWords: readonly number[]) {
    this.#shift = segmentShift;
    this.#mask = (1 << segmentShift) - 1;
    this.#sizes = slotWords.map((words) => ({ words, roomHint: 0, empty: 0 }));
  }

  /** Slots in use. */
  get size(): number {
    return this.#size;
  }

  /** Bytes of all segments. */
  get byteLength(): number {
    return this.#byteLength;
  }

  /** Every slot number is below this. */
  get slotEnd(): number {
    return this.#segments.length << this.#shift;
  }

  /** The words that hold a slot; those of the slot start at `base`. Empty if the slot's segment was given back. */
  words(slot: number): Uint32Array {
    return this.#segments[slot >>> this.#shift] ?? NO_SEGMENT;
  }

  /** Where a slot's words start in `words(slot)`. */
  base(slot: number): number {
    return (slot & this.#mask) * this.#sizeOf[slot >>> this.#shift]!.words;
  }

  /** The end of the slots that may be in use in the slot's segment: the rest up to the next segment is not. */
  usedEnd(slot: number): number {
    const segment = slot >>> this.#shift;
    return (segment << this.#shift) + (this.#used[segment] ?? 0);
  }

  /** The first slot of the segment behind the slot's. */
  nextSegment(slot: number): number {
    return ((slot >>> this.#shift) + 1) << this.#shift;
  }

  /** Takes a slot, all of whose words are zero. `size`: the position of its size among those of the arena. */
  allocate(size = 0): number {
    const slotSize = this.#sizes[size]!;
    const segment = this.#segmentWithRoom(slotSize);
    const words = this.#segments[segment]!;
    if (this.#live[segment]! === 0) slotSize.empty -= 1;
    this.#live[segment]! += 1;
    this.#size += 1;
    const free = this.#free[segment]!;
    if (free === 0) {
      const index = this.#used[segment]!;
      this.#used[segment] = index + 1;
      return (segment << this.#shift) + index;
    }
    const next = (free - 1) * slotSize.words + 1;
    this.#free[segment] = words[next]!;
    words[next] = 0;
    return (segment << this.#shift) + free - 1;
  }

  /** Gives a slot back. */
  release(slot: number): void {
    const segment = slot >>> this.#shift;
    const words = this.#segments[segment]!;
    const size = this.#sizeOf[segment]!;
    const base = this.base(slot);
    for (let at = base + size.words - 1; at >= base; at -= 1) words[at] = 0;
    words[base + 1] = this.#free[segment]!;
    this.#free[segment] = (slot & this.#mask) + 1;
    this.#live[segment]! -= 1;
    this.#size -= 1;
    if (segment < size.roomHint) size.roomHint = segment;
    if (this.#live[segment] === 0) this.#drop(segment, size);
  }

  /** Gives everything back. */
  clear(): void {
    this.#segments.length = 0;
    this.#sizeOf.length = 0;
    this.#live.length = 0;
    this.#used.length = 0;
    this.#free.length = 0;
    for (const size of this.#sizes) {
      size.roomHint = 0;
      size.empty = 0;
    }
    this.#byteLength = 0;
    this.#size = 0;
  }

  #segmentWithRoom(size: SlotSize): number {
    for (; size.roomHint < this.#segments.length; size.roomHint += 1) {
      const segment = size.roomHint;
      const isOfSize = this.#sizeOf[segment] === size;
      const isThere = this.#segments[segment] !== NO_SEGMENT;
      if (isOfSize && isThere && this.#live[segment]! <= this.#mask) return segment;
    }
    return this.#newSegment(size);
  }

  #newSegment(size: SlotSize): number {
    const gap = this.#segments.indexOf(NO_SEGMENT);
    const segment = gap < 0 ? this.#segments.length : gap;
    if ((segment + 1) * (this.#mask + 1) > SLOTS_MAX) throw new RangeError('too many slots');
    const words = new Uint32Array(size.words * (this.#mask + 1));
    this.#segments[segment] = words;
    this.#sizeOf[segment] = size;
    this.#live[segment] = 0;
    this.#used[segment] = 0;
    this.#free[segment] = 0;
    this.#byteLength += words.byteLength;
    size.roomHint = segment;
    size.empty += 1;
    return segment;
  }

  #drop(segment: number, size: SlotSize): void {
    size.empty += 1;
    if (size.empty < 2) return;
    size.empty -= 1;
    this.#byteLength -= this.#segments[segment]!.byteLength;
    this.#segments[segment] = NO_SEGMENT;
    this.#used[segment] = 0;
    while (this.#segments.at(-1) === NO_SEGMENT) this.#segments.pop();
  }
}
