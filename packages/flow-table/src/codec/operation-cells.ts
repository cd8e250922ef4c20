import { viewOf, writeUint32 } from '../byte-order.ts';
import type { FlowFields } from '../record/flow-fields.ts';
import type { FlowKeyProbe } from '../record/flow-key-probe.ts';
import { writePayload } from './flow-payload.ts';
import { OPERATION_BYTES_MAX, OperationKind } from './operation-codec.ts';
import { readOperation } from './operation-reader.ts';
import type { OperationWriter } from './operation-writer.ts';

const CELL_BYTES = 4 * Math.ceil(OPERATION_BYTES_MAX / 4);

/**
 * Operations on flows that may be superseded before they leave: each is packed at once, into a numbered cell of its own, and
 * copied into a blob in the end. It grows to the highest number that its owner uses, at 228 bytes a cell.
 */
export class OperationCells {
  #bytes = new Uint8Array(0);
  #view = viewOf(this.#bytes);

  /**
   * Packs a create, update, touch or delete in the place of what the cell had.
   *
   * @param key that of `fields`.
   * @throws {FlowValueError} As `OperationWriter` does.
   */
  set(cell: number, kind: OperationKind, key: FlowKeyProbe, fields: FlowFields): void {
    const start = cell * CELL_BYTES;
    if (start >= this.#bytes.length) this.#grow(2 * (start + CELL_BYTES));
    const bytes = this.#bytes;
    let end = key.write(this.#view, start + 2);
    if (kind === OperationKind.touch) end = writeUint32(bytes, end, fields.timeoutSeconds);
    else if (kind !== OperationKind.delete) end = writePayload(fields, bytes, end);
    bytes[start] = end - start;
    bytes[start + 1] = kind;
  }

  /** Decodes the operation of a cell, as `OperationReader.fields` does. */
  read(cell: number, into: FlowFields): void {
    readOperation(this.#bytes, cell * CELL_BYTES, into);
  }

  /** Adds the operation of a cell to a blob. @throws {OperationLimitError} If that is full. */
  writeTo(cell: number, writer: OperationWriter): void {
    writer.copy(this.#view, cell * CELL_BYTES);
  }

  #grow(byteLength: number): void {
    const bytes = new Uint8Array(byteLength);
    bytes.set(this.#bytes);
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
  }
}
