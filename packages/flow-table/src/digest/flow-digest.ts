import { EXTRAS_WORDS, ExtrasWord, packExtras, RARE_ATTRIBUTES } from '../record/flow-extras.ts';
import { FlowAttribute, type FlowFields, type FlowKeyFields } from '../record/flow-fields.ts';
import {
  packAttributes,
  packKey,
  replyAt,
  SLOT_WORDS_IPV6,
  SlotWord,
  tupleWords,
} from '../record/flow-slot.ts';
import { DigestHash } from './digest-hash.ts';

/** Key ranges of a digest: by the first eight bits of the key's fixed hash. */
export const DIGEST_RANGES = 256;
/** Words of one range: flows, records low and high, identities low and high. */
const RANGE_WORDS = 5;

/**
 * A digest at one moment. `records` covers whole records without times, `identities` what a kernel and a table must
 * agree on: key, reply tuple (NAT), mark, zone and master. Both are sums over the flows, so neither order nor seed counts.
 */
export interface DigestSummary {
  /** Flows. */
  readonly count: number;
  /** 16 hexadecimal digits. */
  readonly records: string;
  /** 16 hexadecimal digits. */
  readonly identities: string;
  /** Five words for each of the 256 key ranges: flows, records low and high, identities low and high. */
  readonly ranges: Uint32Array;
}

/** Keeps the two digests of a set of flows while flows come and go. */
export class FlowDigest {
  readonly #ranges = new Int32Array(DIGEST_RANGES * RANGE_WORDS);
  readonly #hash = new DigestHash();
  readonly #scratch = new Uint32Array(64);
  /** A flow that is not a table's, in the layout of one. */
  readonly #slot = new Uint32Array(SLOT_WORDS_IPV6);
  readonly #extras = new Uint32Array(EXTRAS_WORDS);
  /** Of the flow that was identified last: its range, and the hash of its identity. */
  #at = 0;
  #identityLow = 0;
  #identityHigh = 0;

  /** Adds a flow that is not a table's, for example one of a kernel dump. */
  add(fields: FlowFields): void {
    this.#foldFields(fields, 1);
  }

  /** Takes a flow out again. */
  remove(fields: FlowFields): void {
    this.#foldFields(fields, -1);
  }

  /** Adds (`sign` 1) or takes out (`sign` -1) the flow of a slot; `extras` are the words of its cell, null if it has none. */
  slot(
    words: Uint32Array,
    base: number,
    extras: Uint32Array | null,
    extrasBase: number,
    sign: 1 | -1,
  ): void {
    this.#identify(words, base, extras, extrasBase);
    this.#fold(words, base, extras, extrasBase, sign);
  }

  /** Adds the flow of a slot that `slot` has just taken out, after a change that left its identity alone, which is not hashed again. */
  slotAgain(
    words: Uint32Array,
    base: number,
    extras: Uint32Array | null,
    extrasBase: number,
  ): void {
    this.#fold(words, base, extras, extrasBase, 1);
  }

  /** Key range, 0 to 255, of the flow of a slot. */
  rangeOfSlot(words: Uint32Array, base: number): number {
    this.#hashKey(words, base);
    return this.#hash.low >>> 24;
  }

  /** Key range of a flow that is not a table's. */
  rangeOf(fields: FlowKeyFields): number {
    this.#slot.fill(0);
    packKey(fields, this.#slot, SlotWord.key);
    return this.rangeOfSlot(this.#slot, 0);
  }

  clear(): void {
    this.#ranges.fill(0);
  }

  summary(): DigestSummary {
    const ranges = Uint32Array.from(this.#ranges);
    const total = [0, 0, 0, 0, 0];
    for (let at = 0; at < ranges.length; at += 1) {
      total[at % RANGE_WORDS] = (total[at % RANGE_WORDS]! + ranges[at]!) % 0x1_0000_0000;
    }
    const hex = (low: number, high: number) =>
      high.toString(16).padStart(8, '0') + low.toString(16).padStart(8, '0');
    return {
      count: total[0]!,
      records: hex(total[1]!, total[2]!),
      identities: hex(total[3]!, total[4]!),
      ranges,
    };
  }

  #fold(
    words: Uint32Array,
    base: number,
    extras: Uint32Array | null,
    extrasBase: number,
    sign: 1 | -1,
  ): void {
    const ranges = this.#ranges;
    const scratch = this.#scratch;
    const hash = this.#hash;
    const at = this.#at;
    ranges[at]! += sign;
    ranges[at + 3]! += Math.imul(sign, this.#identityLow);
    ranges[at + 4]! += Math.imul(sign, this.#identityHigh);
    scratch[0] = this.#identityLow;
    scratch[1] = this.#identityHigh;
    hash.words(scratch, 0, this.#rest(words, base, extras, extrasBase));
    ranges[at + 1]! += Math.imul(sign, hash.low);
    ranges[at + 2]! += Math.imul(sign, hash.high);
  }

  #identify(
    words: Uint32Array,
    base: number,
    extras: Uint32Array | null,
    extrasBase: number,
  ): void {
    const scratch = this.#scratch;
    const hash = this.#hash;
    this.#hashKey(words, base);
    this.#at = (hash.low >>> 24) * RANGE_WORDS;
    scratch[0] = hash.low;
    scratch[1] = hash.high;
    this.#identityLow = hash.words(scratch, 0, this.#identity(words, base, extras, extrasBase));
    this.#identityHigh = hash.high;
  }

  #hashKey(words: Uint32Array, base: number): void {
    const key = base + SlotWord.key;
    this.#hash.words(words, key, key + 1 + tupleWords(words[key]!));
  }

  /** Behind the key's hash: reply tuple, mark, zones, master; what is absent counts as zero, as a kernel dumps it. */
  #identity(
    words: Uint32Array,
    base: number,
    extras: Uint32Array | null,
    extrasBase: number,
  ): number {
    const scratch = this.#scratch;
    const length = tupleWords(words[base + SlotWord.key]!);
    const reply = replyAt(words, base);
    for (let word = 0; word < length; word += 1) scratch[2 + word] = words[reply + word]!;
    let end = 2 + length;
    scratch[end] = words[base + SlotWord.mark]!;
    const zones = extras ? extras[extrasBase + ExtrasWord.zones]! : 0;
    // The reply zone counts only where it is the reply direction's own.
    scratch[end + 1] = (zones & 0xff0000) === 0x20000 ? zones : zones & 0xffff0000;
    end += 2;
    const set = words[base + SlotWord.attributes]! >>> 16;
    if (!extras || (set & FlowAttribute.master) === 0) return end;
    return copyMaster(extras, extrasBase + ExtrasWord.masterSource, length, scratch, end);
  }

  #rest(words: Uint32Array, base: number, extras: Uint32Array | null, extrasBase: number): number {
    const scratch = this.#scratch;
    scratch[2] = words[base + SlotWord.attributes]! & ~(FlowAttribute.timeout << 16);
    scratch[3] = words[base + SlotWord.tcp]! & ~0xff;
    scratch[4] = words[base + SlotWord.status]!;
    if (!extras) return 5;
    for (let word = 0; word < EXTRAS_WORDS; word += 1) {
      scratch[5 + word] = extras[extrasBase + word]!;
    }
    return 5 + EXTRAS_WORDS;
  }

  #foldFields(fields: FlowFields, sign: 1 | -1): void {
    const rare = (fields.attributes & RARE_ATTRIBUTES) !== 0;
    this.#slot.fill(0);
    packKey(fields, this.#slot, SlotWord.key);
    packAttributes(fields, this.#slot, 0);
    if (rare) {
      this.#extras.fill(0);
      packExtras(fields, this.#extras, 0);
    }
    this.slot(this.#slot, 0, rare ? this.#extras : null, 0, sign);
  }
}

/** Copies the master's tuple, whose addresses have four words each, as one of `length` words; returns the end. */
function copyMaster(
  extras: Uint32Array,
  at: number,
  length: number,
  into: Uint32Array,
  start: number,
): number {
  const step = length === 3 ? 4 : 1;
  for (let word = 0; word < length; word += 1) into[start + word] = extras[at + step * word]!;
  return start + length;
}
