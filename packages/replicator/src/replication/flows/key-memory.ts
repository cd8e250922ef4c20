import type { FlowKeyProbe } from '@raftwall/flow-table';
import { keyHashes } from '@raftwall/flow-table/internal';

const placesMin = 256;
const growth = 8;

/**
 * A bounded map from flow keys to a small number, the note (1 to 3). It has a young and an old table: when the young table is full, it
 * replaces the old table, whose keys are forgotten. Two hashes are stored instead of each key. With a single hash, 10,000 stored keys would
 * falsely match nine other flows out of a million.
 */
export class KeyMemory {
  readonly #capacity: number;
  #young = new Notes(placesMin);
  #old = new Notes(1);

  /** @param capacity How many keys each of the two tables takes. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Whether the young table is full, so that the next `remember` drops the old one. */
  get isFull(): boolean {
    return this.#young.count >= this.#capacity;
  }

  get isEmpty(): boolean {
    return this.#young.count === 0;
  }

  remember({ hash, words, length }: FlowKeyProbe, note = 1): void {
    if (this.isFull) [this.#young, this.#old] = [new Notes(this.#young.places), this.#young];
    else if (2 * this.#young.count >= this.#young.places)
      this.#young = this.#young.copy(Math.min(growth * this.#young.places, 2 * this.#capacity));
    this.#young.put((hash & ~3) | note, keyHashes.second.words(words, 0, length));
  }

  /** The note, or 0. */
  recall(key: FlowKeyProbe): number {
    return this.#young.get(key) || this.#old.get(key);
  }

  has(key: FlowKeyProbe): boolean {
    return this.recall(key) !== 0;
  }

  clear(): void {
    if (!this.isEmpty) [this.#young, this.#old] = [new Notes(placesMin), new Notes(1)];
  }
}

/**
 * A hash table with open addressing. Each place has two words: the key's hash with the note in its two low bits (0 in a free place), and
 * the key's second hash.
 */
class Notes {
  readonly places: number;
  readonly #words: Int32Array;
  count = 0;

  constructor(places: number) {
    this.places = places;
    this.#words = new Int32Array(2 * places);
  }

  get({ hash, words, length }: FlowKeyProbe): number {
    const own = this.#words;
    for (let at = this.#first(hash); own[at] !== 0; at = (at + 2) % own.length) {
      if (
        ((own[at]! ^ hash) & ~3) === 0 &&
        own[at + 1] === keyHashes.second.words(words, 0, length)
      )
        return own[at]! & 3;
    }
    return 0;
  }

  put(noted: number, second: number): void {
    const own = this.#words;
    let at = this.#first(noted);
    while (own[at] !== 0 && (((own[at]! ^ noted) & ~3) !== 0 || own[at + 1] !== second))
      at = (at + 2) % own.length;
    if (own[at] === 0) this.count += 1;
    own[at] = noted;
    own[at + 1] = second;
  }

  copy(places: number): Notes {
    const [own, copy] = [this.#words, new Notes(places)];
    for (let at = 0; at < own.length; at += 2) if (own[at] !== 0) copy.put(own[at]!, own[at + 1]!);
    return copy;
  }

  #first(hash: number): number {
    return 2 * ((hash >>> 2) % this.places);
  }
}
