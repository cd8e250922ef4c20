import { invertL4, ReplyPart, replyBytes } from '../codec/flow-payload.ts';
import { FlowAttribute } from '../record/flow-fields.ts';
import { addressLength } from '../record/flow-key.ts';
import { keyWords, SlotWord, writePair } from '../record/flow-slot.ts';

/**
 * Merges packed attributes (`flow-payload.ts`) into a slot word by word: nothing is decoded on the way from the log into the
 * table. The rare attributes, which come last and live in the extras cell, are left to the caller.
 *
 * @param offset of the attribute set, in bytes that `checkPayload` has accepted.
 * @param nowMs from which the timeout counts.
 * @returns the `FlowAttribute` bits of reply tuple and mark if they have changed. They are part of the flow's identity.
 */
export function mergePayload(
  view: DataView,
  offset: number,
  words: Uint32Array,
  base: number,
  nowMs: number,
): number {
  const set = view.getUint16(offset);
  let at = offset + 2;
  let changes = 0;
  words[base + SlotWord.attributes]! |= set << 16;
  if (set & FlowAttribute.reply) {
    const key = base + SlotWord.key;
    if (mergeReply(view, at, words, key) !== 0) changes = FlowAttribute.reply;
    at += replyBytes(view.getUint8(at), addressLength(words[key]! >>> 24));
  }
  if (set & FlowAttribute.status) {
    words[base + SlotWord.status] = view.getInt32(at);
    at += 4;
  }
  if (set & FlowAttribute.timeout) {
    writePair(words, base + SlotWord.deadline, nowMs + 1000 * view.getUint32(at));
    at += 4;
  }
  if (set & FlowAttribute.mark) {
    if (exchange(words, base + SlotWord.mark, view.getInt32(at)) !== 0)
      changes |= FlowAttribute.mark;
    at += 4;
  }
  if (set & FlowAttribute.tcp) {
    const state = base + SlotWord.attributes;
    const tcp = base + SlotWord.tcp;
    words[state] = (words[state]! & ~0xffff) | view.getUint16(at);
    words[tcp] = (words[tcp]! & 0xff) | (view.getInt32(at + 1) << 8);
  }
  return changes;
}

/** What is not written out comes from the key's words. @returns 0 if the tuple is what it was. */
function mergeReply(view: DataView, offset: number, words: Uint32Array, key: number): number {
  const header = words[key]!;
  const reply = key + keyWords(header);
  const addressWords = (reply - key - 2) >> 1;
  const parts = view.getUint8(offset);
  const destinationAt = offset + 1 + (parts & ReplyPart.source ? 4 * addressWords : 0);
  const l4At = destinationAt + (parts & ReplyPart.destination ? 4 * addressWords : 0);
  let changes = 0;
  for (let word = 0; word < addressWords; word += 1) {
    const source =
      parts & ReplyPart.source
        ? view.getInt32(offset + 1 + 4 * word)
        : words[key + 1 + addressWords + word]! | 0;
    const destination =
      parts & ReplyPart.destination
        ? view.getInt32(destinationAt + 4 * word)
        : words[key + 1 + word]! | 0;
    changes |= exchange(words, reply + word, source);
    changes |= exchange(words, reply + addressWords + word, destination);
  }
  const l4 =
    parts & ReplyPart.l4
      ? view.getInt32(l4At)
      : invertL4((header >>> 16) & 0xff, words[reply - 1]! | 0) | 0;
  return changes | exchange(words, reply + 2 * addressWords, l4);
}

/** Sets a word; returns the bits that have changed. */
function exchange(words: Uint32Array, at: number, value: number): number {
  const changes = words[at]! ^ value;
  words[at] = value;
  return changes;
}
