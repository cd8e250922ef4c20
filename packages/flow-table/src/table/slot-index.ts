import type { FlowKeyProbe } from '../record/flow-key-probe.ts';
import type { SlotArena } from './slot-arena.ts';

const CAPACITY_MIN = 1024;
const LOAD_MAX = 0.7;
const LOAD_MIN = 0.15;
/** Places moved per change while the index is being resized: enough that the old table is empty long before the next resize. */
const STEP_PLACES = 16;
/** Bits of an entry above the slot number + 1, which has the lower 28: the same bits of its hash. */
const TAG = 0xf << 28;
const SLOT = ~TAG;

/** Where an index finds its slots. */
export interface SlotIndexOptions {
  readonly arena: SlotArena;
  /** Word of a slot that has the hash under which it was inserted. */
  readonly hashWord: number;
  /** How many slots it has room for before it grows. */
  readonly slotsExpected: number;
  /** Whether a slot whose tag is right is the one looked for. */
  readonly matches: (slot: number, wanted: FlowKeyProbe) => boolean;
}

/**
 * Open addressing over slot numbers (4 bytes a place, linear probing, deletion by shifting back). The hashes live with
 * the slots; four bits of each beside the slot number spare most looks at slots that are not meant, each a miss of the
 * cache. It is resized by moving a few clusters with each change, so that no change pauses for all of them; meanwhile two
 * tables are looked up. Several slots may have the same hash, and match.
 */
export class SlotIndex {
  readonly #arena: SlotArena;
  readonly #hashWord: number;
  readonly #matches: (slot: number, wanted: FlowKeyProbe) => boolean;
  readonly #capacityMin: number;
  #table: Int32Array;
  #mask: number;
  #old: Int32Array | null = null;
  #oldMask = 0;
  /** Next place of the old table to move, and how many are left. */
  #oldPlace = 0;
  #oldLeft = 0;
  #size = 0;

  constructor({ arena, hashWord, slotsExpected, matches }: SlotIndexOptions) {
    this.#arena = arena;
    this.#hashWord = hashWord;
    this.#matches = matches;
    this.#capacityMin = capacityFor(slotsExpected, CAPACITY_MIN);
    this.#table = new Int32Array(this.#capacityMin);
    this.#mask = this.#capacityMin - 1;
  }

  get size(): number {
    return this.#size;
  }

  /** Bytes of the tables. */
  get byteLength(): number {
    return this.#table.byteLength + (this.#old?.byteLength ?? 0);
  }

  /** Makes room for so many slots at once; the index must be empty. */
  reserve(slots: number): void {
    const capacity = capacityFor(slots, this.#capacityMin);
    this.#table = new Int32Array(capacity);
    this.#mask = capacity - 1;
  }

  /** The first slot with the hash that the owner says matches, or -1. */
  find(wanted: FlowKeyProbe): number {
    const slot = this.#probe(this.#table, this.#mask, wanted);
    if (slot >= 0 || !this.#old) return slot;
    return this.#probe(this.#old, this.#oldMask, wanted);
  }

  insert(hash: number, slot: number): void {
    if (this.#old) this.#move();
    if (this.#size + 1 > LOAD_MAX * (this.#mask + 1)) this.#resize(2 * (this.#mask + 1));
    place(this.#table, this.#mask, hash, entryOf(hash, slot));
    this.#size += 1;
  }

  /** Removes a slot that was inserted under the hash. */
  remove(hash: number, slot: number): void {
    if (!this.#delete(this.#table, this.#mask, hash, slot) && this.#old) {
      this.#delete(this.#old, this.#oldMask, hash, slot);
    }
    this.#size -= 1;
    if (this.#old) this.#move();
    const capacity = this.#mask + 1;
    if (capacity > this.#capacityMin && this.#size < LOAD_MIN * capacity && !this.#old) {
      this.#resize(capacity / 2);
    }
  }

  clear(): void {
    this.#table = new Int32Array(this.#capacityMin);
    this.#mask = this.#capacityMin - 1;
    this.#old = null;
    this.#size = 0;
  }

  #probe(table: Int32Array, mask: number, wanted: FlowKeyProbe): number {
    const { hash } = wanted;
    for (let at = hash & mask; ; at = (at + 1) & mask) {
      const entry = table[at]!;
      if (entry === 0) return -1;
      if ((entry ^ hash) & TAG) continue;
      const slot = (entry & SLOT) - 1;
      if (this.#matches(slot, wanted)) return slot;
    }
  }

  /** The hash of an entry's slot. */
  #hashOf(entry: number): number {
    const slot = (entry & SLOT) - 1;
    return this.#arena.words(slot)[this.#arena.base(slot) + this.#hashWord]! | 0;
  }

  #delete(table: Int32Array, mask: number, hash: number, slot: number): boolean {
    let hole = hash & mask;
    const entry = entryOf(hash, slot);
    for (; table[hole] !== entry; hole = (hole + 1) & mask) if (table[hole] === 0) return false;
    for (let at = (hole + 1) & mask; table[at] !== 0; at = (at + 1) & mask) {
      const home = this.#hashOf(table[at]!) & mask;
      // An entry may fill the hole unless that puts it before its home.
      if (((at - home) & mask) < ((at - hole) & mask)) continue;
      table[hole] = table[at]!;
      hole = at;
    }
    table[hole] = 0;
    return true;
  }

  #resize(capacity: number): void {
    while (this.#old) this.#move();
    this.#old = this.#table;
    this.#oldMask = this.#mask;
    this.#oldPlace = this.#old.indexOf(0);
    this.#oldLeft = this.#old.length;
    this.#table = new Int32Array(capacity);
    this.#mask = capacity - 1;
  }

  /** Moves whole clusters, since a probe of the old table must not meet a gap in one. */
  #move(): void {
    const old = this.#old!;
    for (let moved = 0; this.#oldLeft > 0; moved += 1) {
      const entry = old[this.#oldPlace]!;
      if (entry === 0 && moved >= STEP_PLACES) return;
      if (entry !== 0) {
        old[this.#oldPlace] = 0;
        place(this.#table, this.#mask, this.#hashOf(entry), entry);
      }
      this.#oldPlace = (this.#oldPlace + 1) & this.#oldMask;
      this.#oldLeft -= 1;
    }
    this.#old = null;
  }
}

function capacityFor(slots: number, capacityMin: number): number {
  let capacity = capacityMin;
  while (capacity * LOAD_MAX < slots) capacity *= 2;
  return capacity;
}

function entryOf(hash: number, slot: number): number {
  return (hash & TAG) | (slot + 1);
}

function place(table: Int32Array, mask: number, hash: number, entry: number): void {
  let at = hash & mask;
  while (table[at] !== 0) at = (at + 1) & mask;
  table[at] = entry;
}
