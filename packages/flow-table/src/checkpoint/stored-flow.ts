import { copyBytes, readUint48, viewOf, writeUint48 } from '../byte-order.ts';
import { checkPayload, FLOW_PAYLOAD_BYTES_MAX, writePayload } from '../codec/flow-payload.ts';
import { DigestHash } from '../digest/digest-hash.ts';
import { FlowCodecError } from '../errors.ts';
import { FLOW_KEY_BYTES_MAX, flowKeyLength } from '../record/flow-key.ts';
import { FlowRecord } from '../record/flow-record.ts';
import type { FlowTable } from '../table/flow-table.ts';

const LOCAL_INDEX_BYTES = 6;
/** Key and value together. */
export const STORED_FLOW_BYTES_MAX =
  FLOW_KEY_BYTES_MAX + LOCAL_INDEX_BYTES + FLOW_PAYLOAD_BYTES_MAX;

/**
 * A flow as checkpoints and snapshots have it. Its key is the packed flow key; its value, right behind, is the owner's local
 * index (6 bytes), then attribute set and attributes as in an operation, the timeout being the time that remained (rule K5).
 * One reusable cursor over the bytes that it was made with.
 */
export class StoredFlow {
  readonly bytes: Uint8Array;
  /** Where the key begins, where the value does, and where that ends. */
  key = 0;
  value = 0;
  end = 0;
  readonly #view: DataView;
  readonly #fields = new FlowRecord();
  readonly #hash = new DigestHash();
  readonly #hashes = new Uint32Array(3);

  constructor(bytes: Uint8Array = new Uint8Array(STORED_FLOW_BYTES_MAX)) {
    this.bytes = bytes;
    this.#view = viewOf(bytes);
  }

  /** Packs the flow of a slot from `key` on, with the time that it has left at `nowMs`. */
  pack(table: FlowTable, slot: number, nowMs: number): void {
    table.read(slot, this.#fields, nowMs);
    this.value = this.key + table.writeKey(slot, this.bytes, this.key);
    const payload = writeUint48(this.bytes, this.value, table.localIndex(slot));
    this.end = writePayload(this.#fields, this.bytes, payload);
  }

  /** Takes a packed flow key alone, of a tombstone. */
  setKey(buffer: Uint8Array, offset: number, length: number): void {
    this.value = copyBytes(buffer, offset, this.bytes, this.key, length);
    this.end = this.value;
  }

  /**
   * Puts the flow into a table, where its time counts from `nowMs`; returns its slot.
   *
   * @throws {FlowCodecError} If key or value are malformed.
   */
  restore(table: FlowTable, nowMs: number): number {
    const { bytes, key, value, end } = this;
    const family = bytes[key] ?? 0;
    if (value <= key || value - key !== flowKeyLength(family)) {
      throw new FlowCodecError(key, `key of ${value - key} bytes is no flow key`);
    }
    const payload = value + LOCAL_INDEX_BYTES;
    checkPayload(bytes, payload, end, family);
    const slot = table.restore(this.#view, key, payload, nowMs);
    table.setLocalIndex(slot, readUint48(bytes, value));
    return slot;
  }

  /** Hashes the key; returns its range, 0 to 255. */
  hashKey(): number {
    this.#hashes[0] = this.#hash.bytes(this.#view, this.key, this.value - this.key);
    this.#hashes[1] = this.#hash.high;
    return this.#hash.low >>> 24;
  }

  /** Behind `hashKey`: hashes the value; returns the written hash, which is that of both, unsigned. */
  hashValue(): number {
    this.#hashes[2] = this.#hash.bytes(this.#view, this.value, this.end - this.value);
    return this.#hash.words(this.#hashes, 0, 3) >>> 0;
  }
}
