import {
  type ExpectationFields,
  type ExpectationRecord,
  FlowCodecError,
  type FlowFields,
  type FlowKeyFields,
  FlowRecord,
  type OperationCells,
  OperationReader,
  OperationWriter,
} from '@raftwall/flow-table';
import { copyOfFlow } from '../../flows/packed-flows.ts';

const numberBytes = 16;
const bareKey = new FlowRecord();

/**
 * Packs flows for another thread or firewall. Each flow has two numbers, a tag and a value, whose meaning depends on the message. The
 * layout is: the count of flows, the tags and values of all flows, and then the flows, encoded like the operations in the log.
 */
export class RecordWriter {
  readonly #operations = new OperationWriter({ byteLengthMax: 32 * 1024 * 1024 });
  #numbers = new Float64Array(64);

  get count(): number {
    return this.#operations.count;
  }

  add(flow: FlowFields, tag = 0, value = 0): void {
    this.#note(tag, value);
    this.#operations.create(flow);
  }

  addKey(key: FlowKeyFields): void {
    bareKey.copyKeyFrom(key);
    this.add(bareKey);
  }

  /** Adds a flow that is already packed in `cells`, without unpacking it. */
  addPacked(cells: OperationCells, cell: number, tag: number, value: number): void {
    this.#note(tag, value);
    cells.writeTo(cell, this.#operations);
  }

  addExpectation(expectation: ExpectationFields, tag: number): void {
    this.#note(tag, 0);
    this.#operations.expect(expectation);
  }

  /** @param headerBytes the number of bytes at the start of the result that are left free for the caller's header */
  pack(headerBytes = 0): Buffer {
    const { count } = this;
    const operations = this.#operations.view();
    const start = headerBytes + 4;
    const bytes = Buffer.allocUnsafe(start + count * numberBytes + operations.length);
    bytes.writeUInt32LE(count, headerBytes);
    bytes.set(new Uint8Array(this.#numbers.buffer, 0, count * numberBytes), start);
    bytes.set(operations, start + count * numberBytes);
    return bytes;
  }

  reset(): void {
    this.#operations.reset();
  }

  take(headerBytes = 0): Buffer {
    const bytes = this.pack(headerBytes);
    this.reset();
    return bytes;
  }

  #note(tag: number, value: number): void {
    const at = 2 * this.count;
    if (at === this.#numbers.length) {
      const grown = new Float64Array(2 * at);
      grown.set(this.#numbers);
      this.#numbers = grown;
    }
    this.#numbers[at] = tag;
    this.#numbers[at + 1] = value;
  }
}

/** Reads the bytes of a `RecordWriter`. Malformed bytes throw a `FlowCodecError`. */
export class RecordReader {
  tag = 0;
  value = 0;
  readonly #operations = new OperationReader();
  #numbers: DataView = new DataView(new ArrayBuffer(0));
  #bytes: Uint8Array = new Uint8Array();
  #at = 0;

  get count(): number {
    return this.#operations.count;
  }

  /** The current flow. It is a shared buffer, which `next` overwrites. */
  get flow(): FlowRecord {
    return this.#operations.fields;
  }

  get expectation(): ExpectationRecord {
    return this.#operations.expectation;
  }

  reset(bytes: Uint8Array): this {
    this.#numbers = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const count = bytes.length < 4 ? 0 : this.#numbers.getUint32(0, true);
    this.#operations.reset(bytes.subarray(4 + count * numberBytes));
    if (count !== this.count) throw new FlowCodecError(0, 'the counts of records differ');
    this.#bytes = bytes;
    this.#at = 4;
    return this;
  }

  /** Goes to the record at this position. Going backward reads the list from its start again. */
  seek(position: number): this {
    if (this.#at > 4 + (position + 1) * numberBytes) this.reset(this.#bytes);
    while (this.#at <= 4 + position * numberBytes && this.next());
    return this;
  }

  next(): boolean {
    if (!this.#operations.next()) return false;
    this.tag = this.#numbers.getFloat64(this.#at, true);
    this.value = this.#numbers.getFloat64(this.#at + 8, true);
    this.#at += numberBytes;
    return true;
  }
}

const listReader = new RecordReader();

/** Copies of the flows in the bytes of a `RecordWriter`. */
export function flowsOf(bytes: Uint8Array): FlowRecord[] {
  const flows: FlowRecord[] = [];
  for (listReader.reset(bytes); listReader.next(); ) flows.push(copyOfFlow(listReader.flow));
  return flows;
}
