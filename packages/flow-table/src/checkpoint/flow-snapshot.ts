import { setImmediate as nextTurn } from 'node:timers/promises';
import { readUint16, readUint32, writeUint16, writeUint32 } from '../byte-order.ts';
import { ByteStream } from '../codec/byte-stream.ts';
import { FlowCodecError, FlowSnapshotDamagedError, FlowSnapshotVersionError } from '../errors.ts';
import type { FlowTable } from '../table/flow-table.ts';
import { type CheckpointPosition, packPosition, unpackPosition } from './checkpoint-position.ts';
import { KeySpace } from './key-space.ts';
import { STORED_FLOW_BYTES_MAX, StoredFlow } from './stored-flow.ts';

const FORMAT_VERSION = 1;
const MAGIC = 0x52574654;
const HEADER_BYTES = 12;
const POSITION_BYTES_MAX = 48 * 1024 * 1024;
const PAGE_HEADER_BYTES = 8;
const PAGE_SLOTS = 1000;
/** Slots looked at without letting other work run: a commit waits for them in each of its turns of the loop. */
const SLICE_SLOTS = 250;
/** Two lengths, and the byte of the key space, which counts as the key's first. */
const FLOW_HEADER_BYTES = 4;
const FLOW_BYTES_MAX = FLOW_HEADER_BYTES + STORED_FLOW_BYTES_MAX;
const PAGE_BYTES_MAX = PAGE_SLOTS * FLOW_BYTES_MAX;

/**
 * The whole table as a stream of pages, for a member that is too far behind the log, or has lost its checkpoint:
 *
 *     header:  4 magic "RWFT", 4 format version, 4 length of the position, the position (checkpoint-position.ts)
 *     page:    4 flows in it, 4 bytes of it, then for each flow: 1 key length, 2 value length, key, value (stored-flow.ts)
 *     end:     a page of no flows, whose bytes say how many flows there were in all: 4
 *
 * Numbers are in network order. The position is that of the call, while apply goes on between the pages: a flow may be newer
 * than the position, or gone already, and replay of the log behind the position makes it right, as behind a checkpoint (rule T1).
 * One that ends in a slot that was packed, and returns in a slot that was not, is in the stream twice. Its end and its return
 * are both in that log, so that either life would do for the replay; the later one is the flow that there is.
 *
 * A page is overwritten when the next one is asked for: copies would cost a full collection for every snapshot of a large table.
 */
export function packFlowTable(
  table: FlowTable,
  position: CheckpointPosition,
): AsyncGenerator<Uint8Array> {
  return pages(table, packHeader(position));
}

/**
 * Fills an empty table from a stream of {@link packFlowTable}; to the checkpoint all its flows are news.
 *
 * @returns the position to replay the log behind. After an error the table is empty.
 * @throws {FlowSnapshotDamagedError} If the stream is malformed or ends early.
 * @throws {FlowSnapshotVersionError} If a newer release made it.
 */
export async function unpackFlowTable(
  content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  table: FlowTable,
): Promise<CheckpointPosition> {
  const stream = new ByteStream(content);
  try {
    const position = await readHeader(stream);
    await readPages(stream, table);
    if (!(await stream.isAtEnd())) damaged(stream, 'bytes follow its end');
    return position;
  } catch (error) {
    table.clear();
    if (!(error instanceof FlowCodecError)) throw error;
    throw new FlowSnapshotDamagedError(stream.offset, error.message, { cause: error });
  }
}

function packHeader(position: CheckpointPosition): Uint8Array {
  const packed = packPosition(position, 0);
  const header = new Uint8Array(HEADER_BYTES + packed.length);
  writeUint32(header, 0, MAGIC);
  writeUint32(header, 4, FORMAT_VERSION);
  writeUint32(header, 8, packed.length);
  header.set(packed, HEADER_BYTES);
  return header;
}

async function* pages(table: FlowTable, header: Uint8Array): AsyncGenerator<Uint8Array> {
  yield header;
  const page = new PageWriter(table);
  let flows = 0;
  for (let cursor = 0; cursor >= 0; ) {
    for (let slots = 0; slots < PAGE_SLOTS && cursor >= 0; slots += SLICE_SLOTS) {
      const nowMs = table.nowMs();
      cursor = table.forEachPage(cursor, SLICE_SLOTS, (slot) => page.add(slot, nowMs));
      await nextTurn();
    }
    flows += page.flows;
    if (page.flows > 0) yield page.take();
  }
  const end = new Uint8Array(PAGE_HEADER_BYTES);
  writeUint32(end, 4, flows);
  yield end;
}

/** Gathers the flows of one page in a buffer that is used again. */
class PageWriter {
  flows = 0;
  readonly #table: FlowTable;
  readonly #buffer = new Uint8Array(PAGE_HEADER_BYTES + PAGE_BYTES_MAX);
  readonly #stored = new StoredFlow(this.#buffer);
  #end = PAGE_HEADER_BYTES;

  constructor(table: FlowTable) {
    this.#table = table;
  }

  add(slot: number, nowMs: number): void {
    const stored = this.#stored;
    stored.key = this.#end + FLOW_HEADER_BYTES;
    stored.pack(this.#table, slot, nowMs);
    this.#buffer[this.#end] = 1 + stored.value - stored.key;
    writeUint16(this.#buffer, this.#end + 1, stored.end - stored.value);
    this.#buffer[stored.key - 1] = KeySpace.binaryFlow;
    this.#end = stored.end;
    this.flows += 1;
  }

  /** The page, until the next `add`; the next one is begun. */
  take(): Uint8Array {
    writeUint32(this.#buffer, 0, this.flows);
    writeUint32(this.#buffer, 4, this.#end - PAGE_HEADER_BYTES);
    const page = this.#buffer.subarray(0, this.#end);
    this.#end = PAGE_HEADER_BYTES;
    this.flows = 0;
    return page;
  }
}

async function readHeader(stream: ByteStream): Promise<CheckpointPosition> {
  const header = await stream.read(HEADER_BYTES);
  if (readUint32(header, 0) !== MAGIC) damaged(stream, 'it is no snapshot of a flow table');
  const version = readUint32(header, 4);
  if (version > FORMAT_VERSION) throw new FlowSnapshotVersionError(version, FORMAT_VERSION);
  const length = readUint32(header, 8);
  if (version === 0 || length > POSITION_BYTES_MAX) damaged(stream, 'its header is unreadable');
  const unpacked = unpackPosition(await stream.read(length));
  return unpacked?.position ?? damaged(stream, 'its position is unreadable');
}

async function readPages(stream: ByteStream, table: FlowTable): Promise<void> {
  for (let read = 0; ; ) {
    const header = await stream.read(PAGE_HEADER_BYTES);
    const flows = readUint32(header, 0);
    const bytes = readUint32(header, 4);
    if (flows === 0) {
      if (bytes !== read) damaged(stream, `${read} flows of ${bytes} are in it`);
      return;
    }
    if (bytes > PAGE_BYTES_MAX) damaged(stream, `a page of ${bytes} bytes`);
    const page = await stream.read(bytes);
    if (readPage(page, flows, table) !== bytes) {
      damaged(stream, 'a page is not as long as its flows');
    }
    read += flows;
    await nextTurn();
  }
}

/** Puts the flows of a page into the table; returns where the last one ended, or -1 if they do not fit into the page. */
function readPage(page: Uint8Array, flows: number, table: FlowTable): number {
  const stored = new StoredFlow(page);
  const nowMs = Math.floor(table.nowMs());
  let at = 0;
  for (let flow = 0; flow < flows; flow += 1) {
    stored.key = at + FLOW_HEADER_BYTES;
    if (stored.key > page.length) return -1;
    stored.value = stored.key - 1 + page[at]!;
    stored.end = stored.value + readUint16(page, at + 1);
    if (stored.end > page.length) return -1;
    stored.restore(table, nowMs);
    at = stored.end;
  }
  return at;
}

function damaged(stream: ByteStream, reason: string): never {
  throw new FlowSnapshotDamagedError(stream.offset, reason);
}
