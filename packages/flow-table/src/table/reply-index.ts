import { ExtrasWord } from '../record/flow-extras.ts';
import { FlowAttribute, type FlowFields } from '../record/flow-fields.ts';
import { FlowKeyProbe } from '../record/flow-key-probe.ts';
import {
  packKey,
  packTuple,
  replyAt,
  SlotWord,
  sameWords,
  tupleWords,
} from '../record/flow-slot.ts';
import type { WordHash } from '../record/word-hash.ts';
import type { SlotArena } from './slot-arena.ts';
import { SlotIndex } from './slot-index.ts';

/** Finds the flows of a table by reply tuple and reply zone. It owns the word `replyHash` of each slot. */
export class ReplyIndex {
  readonly #arena: SlotArena;
  /** The cells of rare attributes, which hold the reply zone. */
  readonly #extras: SlotArena;
  readonly #index: SlotIndex;
  /** The reply tuple that is looked up or hashed, after its header word. */
  readonly #probe: FlowKeyProbe;
  /** The slot that the running search passes over. */
  #skipped = -1;

  constructor(arena: SlotArena, extras: SlotArena, slotsExpected: number, hash?: WordHash) {
    this.#arena = arena;
    this.#extras = extras;
    this.#probe = new FlowKeyProbe(hash);
    this.#index = new SlotIndex({
      arena,
      slotsExpected,
      hashWord: SlotWord.replyHash,
      matches: (slot, { words: wanted }) => {
        if (slot === this.#skipped) return false;
        if (this.#skipped >= 0) this.#hash(this.#skipped);
        if (this.#header(slot) !== wanted[0]) return false;
        const words = arena.words(slot);
        return sameWords(words, replyAt(words, arena.base(slot)), wanted, 1, tupleWords(wanted[0]));
      },
    });
  }

  get byteLength(): number {
    return this.#index.byteLength;
  }

  /** The slot of a flow whose reply tuple is this key, or -1. */
  find(key: FlowKeyProbe): number {
    return this.#index.find(key);
  }

  /** The slot of a flow with the reply tuple and reply zone of `fields`, or -1. */
  findByReply(fields: FlowFields): number {
    const { words } = this.#probe;
    const { replySource, replyDestination, replyL4 } = fields;
    packKey(fields, words, 0);
    packTuple(replySource, replyDestination, replyL4, words, 1, tupleWords(words[0]!));
    if (fields.attributes & FlowAttribute.zoneDirection) {
      words[0] = replyHeader(words[0]!, fields.zoneDirection, fields.replyZone);
    }
    return this.#index.find(this.#probe.seal());
  }

  /** The slot of another flow with this one's reply tuple, or -1. */
  findRival(slot: number): number {
    if (!this.covers(slot)) return -1;
    // Nearly always no other flow has even the hash, and the tuple need not be read.
    this.#probe.hash = this.#word(slot, SlotWord.replyHash) | 0;
    this.#skipped = slot;
    const rival = this.#index.find(this.#probe);
    this.#skipped = -1;
    return rival;
  }

  /** Whether the flow has a reply tuple, and so belongs in the index. */
  covers(slot: number): boolean {
    return (this.#attributes(slot) & FlowAttribute.reply) !== 0;
  }

  /** Follows a change of the flow. @param wasIndexed The result of `covers` before the change; false for a new flow. */
  update(slot: number, wasIndexed: boolean): void {
    const words = this.#arena.words(slot);
    const at = this.#arena.base(slot) + SlotWord.replyHash;
    const before = words[at]! | 0;
    if (!this.covers(slot)) {
      if (wasIndexed) this.#index.remove(before, slot);
      return;
    }
    const hash = this.#hash(slot);
    if (wasIndexed && before === hash) return;
    if (wasIndexed) this.#index.remove(before, slot);
    words[at] = hash;
    this.#index.insert(hash, slot);
  }

  /** Call it before the slot is released. */
  remove(slot: number): void {
    if (this.covers(slot)) this.#index.remove(this.#word(slot, SlotWord.replyHash) | 0, slot);
  }

  reserve(flows: number): void {
    this.#index.reserve(flows);
  }

  clear(): void {
    this.#index.clear();
  }

  #word(slot: number, at: number): number {
    return this.#arena.words(slot)[this.#arena.base(slot) + at]!;
  }

  #attributes(slot: number): number {
    return this.#word(slot, SlotWord.attributes) >>> 16;
  }

  #header(slot: number): number {
    const header = this.#word(slot, SlotWord.key);
    const cell = this.#word(slot, SlotWord.extras) - 1;
    if (cell < 0 || (this.#attributes(slot) & FlowAttribute.zoneDirection) === 0) return header;
    const zones = this.#extras.words(cell)[this.#extras.base(cell) + ExtrasWord.zones]!;
    return replyHeader(header, (zones >>> 16) & 0xff, zones & 0xffff);
  }

  #hash(slot: number): number {
    const words = this.#arena.words(slot);
    const reply = replyAt(words, this.#arena.base(slot));
    const header = this.#header(slot);
    const into = this.#probe.words;
    into[0] = header;
    for (let word = tupleWords(header); word > 0; word -= 1) into[word] = words[reply + word - 1]!;
    return this.#probe.seal().hash;
  }
}

/** The header word of a reply tuple: that of the flow, in the zone of the reply direction. */
function replyHeader(header: number, zoneDirection: number, replyZone: number): number {
  if (zoneDirection === 0) return header;
  const zone = zoneDirection === 2 ? replyZone & 0xffff : 0;
  return ((header & 0xffff0000) | zone) >>> 0;
}
