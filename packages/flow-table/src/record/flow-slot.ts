import { readUint32, writeUint32 } from '../byte-order.ts';
import { FlowAttribute, type FlowFields, type FlowKeyFields } from './flow-fields.ts';
import { clearBehindIpv4, FAMILY_IPV4 } from './flow-key.ts';

/**
 * The words of a flow's slot: first what all flows have, then the packed key and the reply tuple, which are short in a flow
 * of IPv4. What an attribute that is not set would occupy is zero, so that equal content is equal words.
 */
export const SlotWord = {
  /** Attribute set << 16 | TCP state << 8 | window scale of the original direction. */
  attributes: 0,
  /** Window scale of the reply << 24 | TCP flags of the original direction << 16 | of the reply << 8 | {@link SlotFlag}. */
  tcp: 1,
  status: 2,
  mark: 3,
  /** Local monotonic milliseconds at which the flow ends, low and high word. */
  deadline: 4,
  /** Hash of the form in which the checkpoint has the flow. */
  writtenHash: 6,
  localFlags: 7,
  /** The owner's number, low and high word. */
  localIndex: 8,
  /** Low and high word. */
  generation: 10,
  /** Cell of the rare attributes + 1, or 0. */
  extras: 12,
  /** Hash of the reply tuple, then of the key, under the index's seed; the latter and the key are a stored `FlowKeyProbe`. */
  replyHash: 13,
  hash: 14,
  /** Packed key: family, protocol and zone (zero in a free slot), source, destination, L4. The reply tuple is behind it. */
  key: 15,
} as const;

/** Words of a slot, by family: two tuples of three words, or of nine. */
export const SLOT_WORDS_IPV4 = SlotWord.key + 1 + 2 * 3;
export const SLOT_WORDS_IPV6 = SlotWord.key + 1 + 2 * 9;

export const SlotFlag = { written: 1 } as const;

const TWO_32 = 0x1_0000_0000;

/** Reads a number of up to 53 bits from two words, low first. */
export const readPair = (words: Uint32Array, at: number): number =>
  words[at]! + words[at + 1]! * TWO_32;

/** Writes a number of up to 53 bits to two words, low first. */
export function writePair(words: Uint32Array, at: number, value: number): void {
  words[at] = value;
  words[at + 1] = value / TWO_32;
}

export function packAddress(address: Uint8Array, words: Uint32Array, at: number): void {
  words[at] = readUint32(address, 0);
  words[at + 1] = readUint32(address, 4);
  words[at + 2] = readUint32(address, 8);
  words[at + 3] = readUint32(address, 12);
}

export function unpackAddress(words: Uint32Array, at: number, address: Uint8Array): void {
  for (let word = 0; word < 4; word += 1) writeUint32(address, 4 * word, words[at + word]! | 0);
}

/** Words of a tuple (source, destination, L4) of the family that a header word names. */
export const tupleWords = (header: number): number => (header >>> 24 === FAMILY_IPV4 ? 3 : 9);

/** Words of a packed key that begins with this header word. */
export const keyWords = (header: number): number => (header >>> 24 === FAMILY_IPV4 ? 4 : 10);

/** Where the reply tuple of the slot at `base` begins. */
export const replyAt = (words: Uint32Array, base: number): number =>
  base + SlotWord.key + keyWords(words[base + SlotWord.key]!);

/** Packs a tuple of `length` words. */
export function packTuple(
  source: Uint8Array,
  destination: Uint8Array,
  l4: number,
  words: Uint32Array,
  at: number,
  length: number,
): void {
  if (length === 3) {
    words[at] = readUint32(source, 0);
    words[at + 1] = readUint32(destination, 0);
  } else {
    packAddress(source, words, at);
    packAddress(destination, words, at + 4);
  }
  words[at + length - 1] = l4;
}

/** Reads the addresses of a tuple of `length` words; returns its L4 word. */
function unpackTuple(
  words: Uint32Array,
  at: number,
  length: number,
  source: Uint8Array,
  destination: Uint8Array,
): number {
  if (length === 3) {
    writeUint32(source, 0, words[at]! | 0);
    writeUint32(destination, 0, words[at + 1]! | 0);
    clearBehindIpv4(source);
    clearBehindIpv4(destination);
  } else {
    unpackAddress(words, at, source);
    unpackAddress(words, at + 4, destination);
  }
  return words[at + length - 1]!;
}

/** Packs the key fields: four words, or ten. */
export function packKey(fields: FlowKeyFields, words: Uint32Array, at: number): void {
  const header = (fields.family << 24) | ((fields.protocol & 0xff) << 16) | (fields.zone & 0xffff);
  words[at] = header;
  const { originalSource, originalDestination, originalL4 } = fields;
  packTuple(originalSource, originalDestination, originalL4, words, at + 1, tupleWords(header));
}

/** Reads packed words into the key fields. */
export function unpackKey(words: Uint32Array, at: number, into: FlowKeyFields): void {
  const header = words[at]!;
  into.family = header >>> 24;
  into.protocol = (header >>> 16) & 0xff;
  into.zone = header & 0xffff;
  const { originalSource, originalDestination } = into;
  const length = tupleWords(header);
  into.originalL4 = unpackTuple(words, at + 1, length, originalSource, originalDestination);
}

/** Writes packed words as the bytes of the key; returns their number. */
export function writeKeyWords(
  words: Uint32Array,
  at: number,
  buffer: Uint8Array,
  offset: number,
): number {
  const last = at + tupleWords(words[at]!);
  let end = offset;
  for (let word = at; word <= last; word += 1) end = writeUint32(buffer, end, words[word]! | 0);
  return end - offset;
}

/** Whether so many words at two places are equal. */
export function sameWords(
  left: Uint32Array,
  leftAt: number,
  right: Uint32Array,
  rightAt: number,
  length: number,
): boolean {
  for (let word = 0; word < length; word += 1) {
    if (left[leftAt + word] !== right[rightAt + word]) return false;
  }
  return true;
}

/** Merges the set attributes that live in the slot itself; the others are in the extras cell, the deadline is the table's. */
export function packAttributes(fields: FlowFields, words: Uint32Array, base: number): void {
  const set = fields.attributes;
  words[base + SlotWord.attributes]! |= set << 16;
  if (set & FlowAttribute.reply) {
    const { replySource, replyDestination, replyL4 } = fields;
    const length = tupleWords(words[base + SlotWord.key]!);
    packTuple(replySource, replyDestination, replyL4, words, replyAt(words, base), length);
  }
  if (set & FlowAttribute.status) words[base + SlotWord.status] = fields.status;
  if (set & FlowAttribute.mark) words[base + SlotWord.mark] = fields.mark;
  if (set & FlowAttribute.tcp) packTcp(fields, words, base);
}

function packTcp(fields: FlowFields, words: Uint32Array, base: number): void {
  words[base + SlotWord.attributes] =
    (words[base + SlotWord.attributes]! & 0xffff0000) |
    ((fields.tcpState & 0xff) << 8) |
    (fields.tcpWindowScaleOriginal & 0xff);
  words[base + SlotWord.tcp] =
    (words[base + SlotWord.tcp]! & 0xff) |
    ((fields.tcpWindowScaleReply & 0xff) << 24) |
    ((fields.tcpFlagsOriginal & 0xff) << 16) |
    ((fields.tcpFlagsReply & 0xff) << 8);
}

/** Reads attribute set and the attributes that live in the slot, except the timeout. */
export function unpackAttributes(words: Uint32Array, base: number, into: FlowFields): void {
  const state = words[base + SlotWord.attributes]!;
  const set = state >>> 16;
  into.attributes = set;
  if (set & FlowAttribute.reply) {
    const { replySource, replyDestination } = into;
    const length = tupleWords(words[base + SlotWord.key]!);
    into.replyL4 = unpackTuple(words, replyAt(words, base), length, replySource, replyDestination);
  }
  if (set & FlowAttribute.status) into.status = words[base + SlotWord.status]!;
  if (set & FlowAttribute.mark) into.mark = words[base + SlotWord.mark]!;
  if ((set & FlowAttribute.tcp) === 0) return;
  const tcp = words[base + SlotWord.tcp]!;
  into.tcpState = (state >>> 8) & 0xff;
  into.tcpWindowScaleOriginal = state & 0xff;
  into.tcpWindowScaleReply = tcp >>> 24;
  into.tcpFlagsOriginal = (tcp >>> 16) & 0xff;
  into.tcpFlagsReply = (tcp >>> 8) & 0xff;
}
