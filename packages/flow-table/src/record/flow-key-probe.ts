import type { FlowKeyFields } from './flow-fields.ts';
import { FLOW_KEY_BYTES_MAX } from './flow-key.ts';
import { keyWords, packKey, unpackKey, writeKeyWords } from './flow-slot.ts';
import { keyHashes } from './key-hashes.ts';
import type { WordHash } from './word-hash.ts';

/** Most words that {@link FlowKeyProbe.store} takes: the hash, and a key of IPv6. */
export const PROBE_WORDS_MAX = 1 + FLOW_KEY_BYTES_MAX / 4;

const textScratch = Buffer.alloc(FLOW_KEY_BYTES_MAX);

/**
 * The packed key of one flow with its hash. It is made once for an event or an operation and serves every look-up of it: in the
 * table, in windows, in queues. One reusable cell.
 */
export class FlowKeyProbe {
  /** The key is the first `length` of these. */
  readonly words = new Uint32Array(FLOW_KEY_BYTES_MAX / 4);
  /** Words of the key: 4 of IPv4, 10 of IPv6. */
  length = 0;
  /** 32 bits, signed; the same for a key in all probes of a process, and in no other process. */
  hash = 0;
  readonly #hasher: WordHash | undefined;

  /** @param hasher Another one only to provoke collisions in tests. */
  constructor(hasher?: WordHash) {
    this.#hasher = hasher;
  }

  /** Takes the key of a flow. */
  set(flow: FlowKeyFields): this {
    packKey(flow, this.words, 0);
    return this.seal();
  }

  /** Takes the packed key at `offset`, which is a well-formed one. */
  read(view: DataView, offset: number): this {
    const { words } = this;
    const length = keyWords(view.getInt32(offset));
    for (let word = 0; word < length; word += 1) words[word] = view.getInt32(offset + 4 * word);
    return this.seal();
  }

  /** Takes what was written into `words`. */
  seal(): this {
    this.length = keyWords(this.words[0]!);
    this.hash = (this.#hasher ?? keyHashes.first).words(this.words, 0, this.length);
    return this;
  }

  /** Writes the packed key at `offset`; returns the offset behind it. */
  write(view: DataView, offset: number): number {
    const { words, length } = this;
    // With one unsigned value from 2^31 on, V8 stops inlining the call.
    for (let word = 0; word < length; word += 1) view.setInt32(offset + 4 * word, words[word]! | 0);
    return offset + 4 * length;
  }

  /** Puts hash and key away in `1 + length` words from `at` on. */
  store(into: Uint32Array, at: number): void {
    const { words, length } = this;
    into[at] = this.hash;
    for (let word = 0; word < length; word += 1) into[at + 1 + word] = words[word]!;
  }

  /** Takes what `store` has put away; nothing is hashed. */
  load(from: Uint32Array, at: number): this {
    const { words } = this;
    const length = keyWords(from[at + 1]!);
    for (let word = 0; word < length; word += 1) words[word] = from[at + 1 + word]!;
    this.length = length;
    this.hash = from[at]! | 0;
    return this;
  }

  /** Whether it is this key that was put away there. */
  isStored(from: Uint32Array, at: number): boolean {
    if ((from[at]! | 0) !== this.hash) return false;
    const { words, length } = this;
    for (let word = 0; word < length; word += 1) {
      if ((from[at + 1 + word]! ^ words[word]!) !== 0) return false;
    }
    return true;
  }

  /** Sets the key fields of a flow; its others stay. */
  unpack(into: FlowKeyFields): void {
    unpackKey(this.words, 0, into);
  }

  /** The packed key as Latin-1, for the rare paths that keep flows in a Map. */
  text(): string {
    return textScratch.toString('latin1', 0, writeKeyWords(this.words, 0, textScratch, 0));
  }
}
