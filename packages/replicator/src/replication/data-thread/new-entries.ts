export const Note = {
  none: 0,
  /** The entry's later events will have all of its attributes, so it needs no look-up. */
  plain: 1,
  /**
   * The entry has to be looked up. Either it has an attribute that its later events will lack, or it may be gone: with several CPUs, a
   * DESTROY can arrive before the entry's other events.
   */
  partial: 2,
  /** An entry with the key has just been destroyed. */
  destroyed: 3,
} as const;

/** A note counts as recent for this long. By then the commits and events of the tuple's earlier connection have arrived. */
const recentMs = 1_000;

/**
 * A `Note` for each entry that packets have made and that is not replicated yet, by the hash of its key. The table has a fixed size, so a
 * SYN flood allocates nothing here. A flood does overwrite notes, and each flow that has lost its note then costs a look-up.
 */
export class NewEntries {
  /** Two numbers for each slot: the key's hash with the `Note` in its two low bits, and the time of the note. */
  readonly #words: Int32Array;
  readonly #mask: number;

  constructor(places: number) {
    this.#words = new Int32Array(2 * places);
    this.#mask = places - 1;
  }

  set(hash: number, note: number, nowMs: number): void {
    const at = this.#placeOf(hash);
    this.#words[at] = (hash & ~3) | note;
    this.#words[at + 1] = nowMs;
  }

  get(hash: number): number {
    const word = this.#words[this.#placeOf(hash)]!;
    return ((word ^ hash) & ~3) === 0 ? word & 3 : Note.none;
  }

  has(hash: number): boolean {
    const note = this.get(hash);
    return note === Note.plain || note === Note.partial;
  }

  isRecent(hash: number, nowMs: number): boolean {
    return ((nowMs | 0) - this.#words[this.#placeOf(hash) + 1]!) >>> 0 < recentMs;
  }

  delete(hash: number): void {
    if (this.get(hash) !== Note.none) this.#words[this.#placeOf(hash)] = 0;
  }

  /**
   * A hash has two possible slots, so that two handshakes at the same time do not push each other out.
   * @returns the slot that has the hash's note, or else one that is free or has the older note
   */
  #placeOf(hash: number): number {
    const words = this.#words;
    const first = 2 * ((hash >>> 2) & this.#mask);
    if (((words[first]! ^ hash) & ~3) === 0) return first;
    const second = 2 * (((hash >>> 2) ^ 1) & this.#mask);
    if (((words[second]! ^ hash) & ~3) === 0) return second;
    if (words[first] === 0) return first;
    const isSecondOlder = ((words[second + 1]! - words[first + 1]!) | 0) < 0;
    return words[second] === 0 || isSecondOlder ? second : first;
  }
}
