import { viewOf } from '../byte-order.ts';
import { readPayload } from '../codec/flow-payload.ts';
import { OPERATION_HEADER_BYTES, OperationKind } from '../codec/operation-codec.ts';
import { OperationReader } from '../codec/operation-reader.ts';
import { type DigestSummary, FlowDigest } from '../digest/flow-digest.ts';
import { type FlowTableOptions, resolveFlowTableOptions } from '../options.ts';
import { EXTRAS_WORDS, packExtras, RARE_ATTRIBUTES, unpackExtras } from '../record/flow-extras.ts';
import { FlowAttribute, type FlowFields, type FlowKeyFields } from '../record/flow-fields.ts';
import { FAMILY_IPV4, FLOW_KEY_BYTES_MAX, flowKeyLength } from '../record/flow-key.ts';
import { FlowKeyProbe } from '../record/flow-key-probe.ts';
import { FlowRecord } from '../record/flow-record.ts';
import {
  readPair,
  replyAt,
  SLOT_WORDS_IPV4,
  SLOT_WORDS_IPV6,
  SlotFlag,
  SlotWord,
  tupleWords,
  unpackAttributes,
  unpackKey,
  writeKeyWords,
  writePair,
} from '../record/flow-slot.ts';
import type { WordHash } from '../record/word-hash.ts';
import { ChangeSet } from './change-set.ts';
import { ReplyIndex } from './reply-index.ts';
import { SlotArena } from './slot-arena.ts';
import { SlotIndex } from './slot-index.ts';
import { mergePayload } from './slot-payload.ts';

/** 8192 flows a segment: 640 KiB of IPv4, 1 MiB of IPv6. */
const FLOW_SEGMENT_SHIFT = 13;
/** 512 cells of rare attributes a segment, 64 KiB. */
const EXTRAS_SEGMENT_SHIFT = 9;

/** What an operation did to a flow of the table. */
export type FlowChange = 'created' | 'replaced' | 'updated' | 'touched' | 'deleted';

/**
 * Told of each flow that an apply changes: after the change, but of a delete before it, so that the slot can be read. It
 * may read and set local words; it must not change flows. The slot stays the flow's until the flow is deleted.
 * `hasOtherReply` is true if an update has changed the reply tuple.
 */
export type FlowObserver = (slot: number, change: FlowChange, hasOtherReply?: boolean) => void;

/** What the operations of one blob did; `ignored` are updates, touches and deletes of flows that are not there (K5). */
export interface ApplyCounts {
  created: number;
  replaced: number;
  updated: number;
  touched: number;
  deleted: number;
  ignored: number;
}

/** Sizes for metrics. Bytes are of the memory reserved. */
export interface FlowTableUsage {
  flows: number;
  /** Flows with rare attributes (helper, labels, master and the like), which take a second cell. */
  flowsWithExtras: number;
  slotBytes: number;
  extrasBytes: number;
  indexBytes: number;
  /** All of the above and the change set. */
  bytes: number;
  /** Flows that the checkpoint has yet to write, and deletes among them. */
  changed: number;
  tombstones: number;
}

export interface FlowTableDependencies {
  /** Local monotonic clock in milliseconds; deadlines live on it. */
  nowMs: () => number;
  /** Hash of the index; default that of every `FlowKeyProbe`. Injected only to provoke collisions in tests. */
  hash?: WordHash;
}

/**
 * All flows, in memory: a slot of 88 bytes each (IPv6: 136) in segments of typed arrays, found by key and by reply tuple over
 * indexes seeded at random, no object per flow. Changed by applying blobs of operations, never refused by count (T3).
 *
 * A slot number is valid until its flow is deleted and never moves; a new flow may then get the same number.
 */
export class FlowTable {
  /** What the checkpoint has yet to write. */
  readonly changes = new ChangeSet();
  /** The clock of its deadlines. */
  readonly nowMs: () => number;
  readonly #arena = new SlotArena(FLOW_SEGMENT_SHIFT, [SLOT_WORDS_IPV4, SLOT_WORDS_IPV6]);
  readonly #extras = new SlotArena(EXTRAS_SEGMENT_SHIFT, [EXTRAS_WORDS]);
  readonly #digest = new FlowDigest();
  readonly #reader = new OperationReader();
  /** The key that is looked up. */
  readonly #key: FlowKeyProbe;
  /** For rare attributes. */
  readonly #fields = new FlowRecord();
  readonly #keys: SlotIndex;
  readonly #replies: ReplyIndex;
  readonly #keyScratch = new Uint8Array(FLOW_KEY_BYTES_MAX);

  constructor(options: Partial<FlowTableOptions>, dependencies: FlowTableDependencies) {
    const { flowsExpected } = resolveFlowTableOptions(options);
    this.nowMs = dependencies.nowMs;
    this.#key = new FlowKeyProbe(dependencies.hash);
    const arena = this.#arena;
    this.#keys = new SlotIndex({
      arena,
      slotsExpected: flowsExpected,
      hashWord: SlotWord.hash,
      matches: (slot, key) => key.isStored(arena.words(slot), arena.base(slot) + SlotWord.hash),
    });
    this.#replies = new ReplyIndex(arena, this.#extras, flowsExpected, dependencies.hash);
  }

  /** Flows in the table. */
  get size(): number {
    return this.#arena.size;
  }

  /** Every slot number is below this. */
  get slotEnd(): number {
    return this.#arena.slotEnd;
  }

  /**
   * Applies a blob's operations in their order. The whole blob is checked first: a malformed one changes nothing. Operations
   * on expectations are passed over, see `ExpectationTable`.
   *
   * @throws {FlowCodecError} If the blob is malformed.
   */
  apply(blob: Uint8Array, observer: FlowObserver | null = null): ApplyCounts {
    const reader = this.#reader.reset(blob);
    while (reader.next());
    const counts = { created: 0, replaced: 0, updated: 0, touched: 0, deleted: 0, ignored: 0 };
    const nowMs = Math.floor(this.nowMs());
    const view = viewOf(blob);
    for (let at = OPERATION_HEADER_BYTES; at < blob.length; at += view.getUint8(at)) {
      this.#applyOperation(view, at, nowMs, counts, observer);
    }
    return counts;
  }

  /** The slot of the flow with the key of `fields`, or -1. */
  find(fields: FlowKeyFields): number {
    return this.#keys.find(this.#key.set(fields));
  }

  /** The same of a key that is packed and hashed already. */
  findProbe(key: FlowKeyProbe): number {
    return this.#keys.find(key);
  }

  /** The slot of the flow with the packed key at `offset`, or -1, also if the bytes are not a key of that length. */
  findKey(buffer: Uint8Array, offset: number, length: number): number {
    if (length === 0 || flowKeyLength(buffer[offset] ?? 0) !== length) return -1;
    if (offset + length > buffer.length) return -1;
    return this.#keys.find(this.#key.read(viewOf(buffer), offset));
  }

  /** Another flow that has this one's reply tuple, or -1. */
  findRival(slot: number): number {
    return this.#replies.findRival(slot);
  }

  /** A flow that runs the other way: its reply tuple is this key. -1 if there is none. */
  findOpposite(key: FlowKeyProbe): number {
    return this.#replies.find(key);
  }

  /**
   * A flow whose reply tuple (and reply zone) is that of `fields`, or -1. While a deleted flow's successor is on its way
   * two may have it; then either is returned.
   */
  findByReply(fields: FlowFields): number {
    return this.#replies.findByReply(fields);
  }

  /**
   * Reads a flow whole: key, attribute set and attributes; `timeoutSeconds` is what remains, rounded up.
   *
   * @param nowMs Whoever reads many flows looks at the clock once: that costs as much as a flow.
   */
  read(slot: number, into: FlowFields, nowMs: number = this.nowMs()): void {
    const words = this.#arena.words(slot);
    const base = this.#arena.base(slot);
    unpackKey(words, base + SlotWord.key, into);
    unpackAttributes(words, base, into);
    if (into.attributes & FlowAttribute.timeout)
      into.timeoutSeconds = this.remainingSeconds(slot, nowMs);
    const cell = words[base + SlotWord.extras]! - 1;
    if (cell >= 0) unpackExtras(this.#extras.words(cell), this.#extras.base(cell), into);
  }

  /** Reads the key fields alone; the others stay. */
  readKey(slot: number, into: FlowFields): void {
    unpackKey(this.#arena.words(slot), this.#at(slot, SlotWord.key), into);
  }

  /** Reads the key with its hash. */
  readProbe(slot: number, into: FlowKeyProbe): FlowKeyProbe {
    return into.load(this.#arena.words(slot), this.#at(slot, SlotWord.hash));
  }

  /** Writes the packed key at `offset`; returns its length, 16 or 40. */
  writeKey(slot: number, buffer: Uint8Array, offset: number): number {
    return writeKeyWords(this.#arena.words(slot), this.#at(slot, SlotWord.key), buffer, offset);
  }

  /** The packed key as a new array. */
  keyBytes(slot: number): Uint8Array {
    return this.#keyScratch.slice(0, this.writeKey(slot, this.#keyScratch, 0));
  }

  /** Whether the slot holds a flow; also asked of one that was there before `clear`. */
  has(slot: number): boolean {
    return slot < this.#arena.slotEnd && this.#holds(slot);
  }

  #holds(slot: number): boolean {
    return (this.#arena.words(slot)[this.#at(slot, SlotWord.key)] ?? 0) !== 0;
  }

  /** Attribute set of a flow, without reading the rest. */
  attributes(slot: number): number {
    return this.#word(slot, SlotWord.attributes) >>> 16;
  }

  /** Its TCP state, or 0, without reading the rest. */
  tcpState(slot: number): number {
    return (this.#word(slot, SlotWord.attributes) >>> 8) & 0xff;
  }

  /** Seconds until the flow ends, rounded up, 0 if it should have; 0 also if it has no timeout. */
  remainingSeconds(slot: number, nowMs: number = this.nowMs()): number {
    const deadline = readPair(this.#arena.words(slot), this.#at(slot, SlotWord.deadline));
    return Math.max(0, Math.ceil((deadline - nowMs) / 1000));
  }

  /** The owner's 32 bits of a flow: neither replicated nor in a digest, zero in a new flow, kept by `create` over an old one. */
  localFlags(slot: number): number {
    return this.#word(slot, SlotWord.localFlags);
  }

  setLocalFlags(slot: number, flags: number): void {
    this.#arena.words(slot)[this.#at(slot, SlotWord.localFlags)] = flags;
  }

  /** The owner's number of a flow, 0 to 2^48 - 1, by custom the log index of its last change; as `localFlags`, but the checkpoint keeps it. */
  localIndex(slot: number): number {
    return readPair(this.#arena.words(slot), this.#at(slot, SlotWord.localIndex));
  }

  setLocalIndex(slot: number, index: number): void {
    writePair(this.#arena.words(slot), this.#at(slot, SlotWord.localIndex), index);
  }

  /** Names the connection among those that have had the flow's key, 0 to 2^53 - 1. As `localFlags`, it is in memory only. */
  generation(slot: number): number {
    return readPair(this.#arena.words(slot), this.#at(slot, SlotWord.generation));
  }

  setGeneration(slot: number, generation: number): void {
    writePair(this.#arena.words(slot), this.#at(slot, SlotWord.generation), generation);
  }

  /**
   * Visits the flows among the next `limit` slots from `cursor` (start with 0), so that a walk can be cut into slices. A
   * flow that is there from the beginning of a walk to its end is visited exactly once, whatever is applied between pages.
   *
   * @returns the cursor of the next page, or -1 at the end.
   */
  forEachPage(cursor: number, limit: number, visit: (slot: number) => void): number {
    const arena = this.#arena;
    let left = limit;
    let slot = cursor;
    while (slot < arena.slotEnd) {
      const end = Math.min(arena.usedEnd(slot), slot + left);
      left -= Math.max(0, end - slot);
      for (; slot < end; slot += 1) if (this.#holds(slot)) visit(slot);
      if (slot >= arena.usedEnd(slot)) slot = arena.nextSegment(slot);
      if (left <= 0) break;
    }
    return slot < arena.slotEnd ? slot : -1;
  }

  /** The digests as of now. */
  digest(): DigestSummary {
    return this.#digest.summary();
  }

  /** Which of the digest's 256 key ranges counts the flow. */
  keyRange(slot: number): number {
    return this.#digest.rangeOfSlot(this.#arena.words(slot), this.#arena.base(slot));
  }

  usage(): FlowTableUsage {
    const indexBytes = this.#keys.byteLength + this.#replies.byteLength;
    const slotBytes = this.#arena.byteLength;
    const extrasBytes = this.#extras.byteLength;
    return {
      flows: this.size,
      flowsWithExtras: this.#extras.size,
      slotBytes,
      extrasBytes,
      indexBytes,
      bytes: slotBytes + extrasBytes + indexBytes + this.changes.byteLength,
      changed: this.changes.size,
      tombstones: this.changes.tombstones,
    };
  }

  /** Empties the table as if it were new, without leaving tombstones: for a load that failed, not for replicated deletes. */
  clear(): void {
    this.#arena.clear();
    this.#extras.clear();
    this.#keys.clear();
    this.#replies.clear();
    this.#digest.clear();
    this.changes.clear();
  }

  /** Makes room for so many flows at once, in a table that has none: growing while they come costs a tenth more. */
  reserve(flows: number): void {
    this.#keys.reserve(flows);
    this.#replies.reserve(flows);
  }

  /**
   * Puts in a flow as it was packed, in the place of one with its key. The caller has checked the bytes.
   *
   * @param key where its packed key begins. @param payload where its attribute set does.
   * @param nowMs from which its timeout counts, a whole number.
   * @returns its slot.
   */
  restore(view: DataView, key: number, payload: number, nowMs: number): number {
    const known = this.#keys.find(this.#key.read(view, key));
    if (known < 0) return this.#create(view, payload, nowMs);
    this.#replace(known, view, payload, nowMs);
    return known;
  }

  /** The hash of the form in which the checkpoint has the flow, or -1 if it has not. */
  writtenHash(slot: number): number {
    if ((this.#word(slot, SlotWord.tcp) & SlotFlag.written) === 0) return -1;
    return this.#word(slot, SlotWord.writtenHash);
  }

  /** Notes that the checkpoint has the flow, in a form with this hash. */
  setWritten(slot: number, writtenHash: number): void {
    const words = this.#arena.words(slot);
    words[this.#at(slot, SlotWord.tcp)]! |= SlotFlag.written;
    words[this.#at(slot, SlotWord.writtenHash)] = writtenHash;
  }

  #word(slot: number, at: number): number {
    return this.#arena.words(slot)[this.#arena.base(slot) + at]!;
  }

  #at(slot: number, word: number): number {
    return this.#arena.base(slot) + word;
  }

  #applyOperation(
    view: DataView,
    at: number,
    nowMs: number,
    counts: ApplyCounts,
    observer: FlowObserver | null,
  ): void {
    const kind = view.getUint8(at + 1);
    if (kind >= OperationKind.expect) return;
    const key = this.#key.read(view, at + 2);
    const payload = at + 2 + 4 * key.length;
    const slot = this.#keys.find(key);
    if (slot < 0 && kind === OperationKind.create) {
      const created = this.#create(view, payload, nowMs);
      counts.created += 1;
      observer?.(created, 'created');
    } else if (slot < 0) {
      counts.ignored += 1;
    } else if (kind === OperationKind.update) {
      const changes = this.#update(slot, view, payload, nowMs);
      counts.updated += 1;
      observer?.(slot, 'updated', (changes & FlowAttribute.reply) !== 0);
    } else if (kind === OperationKind.delete) {
      counts.deleted += 1;
      observer?.(slot, 'deleted');
      this.#delete(slot);
    } else if (kind === OperationKind.touch) {
      this.#touch(slot, nowMs + 1000 * view.getUint32(payload));
      counts.touched += 1;
      observer?.(slot, 'touched');
    } else {
      this.#replace(slot, view, payload, nowMs);
      counts.replaced += 1;
      observer?.(slot, 'replaced');
    }
  }

  /** Takes a slot for the key that was looked up last. */
  #create(view: DataView, payload: number, nowMs: number): number {
    const key = this.#key;
    const slot = this.#arena.allocate(key.words[0]! >>> 24 === FAMILY_IPV4 ? 0 : 1);
    key.store(this.#arena.words(slot), this.#at(slot, SlotWord.hash));
    this.#keys.insert(key.hash, slot);
    this.#merge(slot, view, payload, nowMs);
    this.#replies.update(slot, false);
    this.#fold(slot, 1);
    return slot;
  }

  /** Makes the payload the whole record; what the owner and the checkpoint noted stays. */
  #replace(slot: number, view: DataView, payload: number, nowMs: number): void {
    // Nothing of the old record would be left, as where the log is replayed over a checkpoint.
    if ((this.attributes(slot) & ~view.getUint16(payload)) === 0) {
      this.#update(slot, view, payload, nowMs);
      return;
    }
    this.#fold(slot, -1);
    this.#releaseExtras(slot);
    const words = this.#arena.words(slot);
    const base = this.#arena.base(slot);
    const flags = words[base + SlotWord.tcp]! & 0xff;
    const indexed = this.#replies.covers(slot);
    for (let word: number = SlotWord.attributes; word < SlotWord.writtenHash; word += 1) {
      words[base + word] = 0;
    }
    const reply = replyAt(words, base);
    const end = reply + tupleWords(words[base + SlotWord.key]!);
    for (let at = reply; at < end; at += 1) words[at] = 0;
    words[base + SlotWord.tcp] = flags;
    this.#merge(slot, view, payload, nowMs);
    this.#replies.update(slot, indexed);
    this.#fold(slot, 1);
  }

  /** Every event repeats the reply tuple, which hardly ever changes: then it is hashed neither for its index nor for the digest. */
  #update(slot: number, view: DataView, payload: number, nowMs: number): number {
    const indexed = this.#replies.covers(slot);
    this.#fold(slot, -1);
    const changes = this.#merge(slot, view, payload, nowMs);
    if (changes !== 0 || !indexed) this.#replies.update(slot, indexed);
    if (changes !== 0) this.#fold(slot, 1);
    else this.#foldAgain(slot);
    return changes;
  }

  /** Neither digest counts time. */
  #touch(slot: number, deadlineMs: number): void {
    const words = this.#arena.words(slot);
    this.changes.mark(slot);
    words[this.#at(slot, SlotWord.attributes)]! |= FlowAttribute.timeout << 16;
    writePair(words, this.#at(slot, SlotWord.deadline), deadlineMs);
  }

  /** Sets the payload's attributes in a flow that the digest does not count. @returns those that may have changed its identity */
  #merge(slot: number, view: DataView, payload: number, nowMs: number): number {
    const arena = this.#arena;
    const changes = mergePayload(view, payload, arena.words(slot), arena.base(slot), nowMs);
    const rare = view.getUint16(payload) & RARE_ATTRIBUTES;
    if (rare !== 0) this.#mergeExtras(slot, view, payload);
    this.changes.mark(slot);
    return changes | rare;
  }

  #mergeExtras(slot: number, view: DataView, payload: number): void {
    const fields = this.#fields;
    this.readKey(slot, fields);
    readPayload(new Uint8Array(view.buffer, view.byteOffset, view.byteLength), payload, fields);
    const cell = this.#extrasOf(slot);
    packExtras(fields, this.#extras.words(cell), this.#extras.base(cell));
  }

  #delete(slot: number): void {
    const writtenHash = this.writtenHash(slot);
    if (writtenHash >= 0) {
      const length = this.writeKey(slot, this.#keyScratch, 0);
      this.changes.bury(this.#keyScratch, 0, length, writtenHash);
    }
    this.changes.unmark(slot);
    this.#fold(slot, -1);
    this.#replies.remove(slot);
    this.#keys.remove(this.#word(slot, SlotWord.hash) | 0, slot);
    this.#releaseExtras(slot);
    this.#arena.release(slot);
  }

  #fold(slot: number, sign: 1 | -1): void {
    const words = this.#arena.words(slot);
    const base = this.#arena.base(slot);
    const cell = words[base + SlotWord.extras]! - 1;
    if (cell < 0) this.#digest.slot(words, base, null, 0, sign);
    else this.#digest.slot(words, base, this.#extras.words(cell), this.#extras.base(cell), sign);
  }

  /** Counts a flow again that `#fold` has just taken out. */
  #foldAgain(slot: number): void {
    const words = this.#arena.words(slot);
    const base = this.#arena.base(slot);
    const cell = words[base + SlotWord.extras]! - 1;
    if (cell < 0) this.#digest.slotAgain(words, base, null, 0);
    else this.#digest.slotAgain(words, base, this.#extras.words(cell), this.#extras.base(cell));
  }

  #extrasOf(slot: number): number {
    const words = this.#arena.words(slot);
    const at = this.#at(slot, SlotWord.extras);
    if (words[at] === 0) words[at] = this.#extras.allocate() + 1;
    return words[at]! - 1;
  }

  #releaseExtras(slot: number): void {
    const words = this.#arena.words(slot);
    const at = this.#at(slot, SlotWord.extras);
    if (words[at] === 0) return;
    this.#extras.release(words[at]! - 1);
    words[at] = 0;
  }
}
