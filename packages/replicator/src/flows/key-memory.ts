import type { FlowKeyProbe } from '@raftwall/flow-table';

const wordsMin = 256;

/**
 * Remembers one of three notes (1 to 3) for each of many flow keys, by their hashes: two generations of bounded size. When
 * the young one is full, or on demand, the old one is forgotten. Keys of equal hash share a note, so whoever reads one
 * makes sure.
 */
export class KeyMemory {
  readonly #wordsMax: number;
  #young: Int32Array;
  #old: Int32Array;
  #count = 0;

  /** @param capacity Keys remembered in one generation, a power of two. */
  constructor(capacity: number) {
    this.#wordsMax = capacity * 2;
    this.#young = new Int32Array(Math.min(wordsMin, this.#wordsMax));
    this.#old = new Int32Array(this.#young.length);
  }

  remember(probe: FlowKeyProbe, note: number): void {
    if (this.#count * 4 >= this.#young.length * 3) {
      if (this.#young.length < this.#wordsMax) this.#grow();
      else this.rotate();
    }
    this.#count += put(this.#young, noted(probe, note));
  }

  /** The note, or 0. */
  recall(probe: FlowKeyProbe): number {
    return get(this.#young, probe) || get(this.#old, probe);
  }

  /** Begins a generation, and forgets the one before the last. */
  rotate(): void {
    const oldest = this.#old;
    this.#old = this.#young;
    this.#young = oldest.fill(0);
    this.#count = 0;
  }

  clear(): void {
    this.#young.fill(0);
    this.#old.fill(0);
    this.#count = 0;
  }

  /** In one step, so that a burst does not pay for it again and again. */
  #grow(): void {
    const grown = new Int32Array(this.#wordsMax);
    for (const word of this.#young) if (word !== 0) put(grown, word);
    this.#young = grown;
  }
}

// The two low bits of a stored word are the note, the others the key's hash; 0 is a free place.
function noted(probe: FlowKeyProbe, note: number): number {
  return (probe.hash & ~3) | note;
}

function put(words: Int32Array, word: number): number {
  const mask = words.length - 1;
  let place = (word >>> 2) & mask;
  while (words[place] !== 0) {
    if (((words[place]! ^ word) & ~3) === 0) {
      words[place] = word;
      return 0;
    }
    place = (place + 1) & mask;
  }
  words[place] = word;
  return 1;
}

function get(words: Int32Array, probe: FlowKeyProbe): number {
  const mask = words.length - 1;
  let place = (probe.hash >>> 2) & mask;
  for (; words[place] !== 0; place = (place + 1) & mask) {
    if (((words[place]! ^ probe.hash) & ~3) === 0) return words[place]! & 3;
  }
  return 0;
}
