export const Note = {
  none: 0,
  /** The entry's later events will show all of it. */
  plain: 1,
  /** It has to be looked up: it has an attribute that later events lack, or a DESTROY may have overtaken them. */
  partial: 2,
  /** An entry with the key has just been destroyed. */
  destroyed: 3,
} as const;

/** Commits and events of the tuple's earlier connection have arrived by then. */
const recentMs = 1_000;

/**
 * Notes on the entries that packets have made and that are not replicated yet, by the hash of the key. A flood allocates nothing here.
 * It overwrites notes, and their flows then cost a look-up.
 */
export class NewEntries {
  /** For each place: the hash with the note in its two low bits, and the time. */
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
   * A hash has two places, so that two handshakes at the same time do not push each other out.
   * @returns the one with its note, or else one that is free or has the older note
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
