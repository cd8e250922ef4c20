import { CommandFormatError } from '../errors.ts';

/** An element of an nftables set or an ipset, without its key. Keys and values are the kernel's bytes, as Latin-1 strings. */
export interface SetElement {
  /** A map's data, the comment, and whatever else time does not change. */
  readonly value: string;
  /** Infinite for a permanent element, 0 for a deleted one. */
  readonly expiresMs: number;
  /** The timeout that it was given; 0 if that is not known. */
  readonly timeoutMs: number;
}

/** In the table, the tag is the log index of the last change. In a batch it is an `Operation`. */
export interface SetRow extends SetElement {
  readonly tag: number;
}

/** Only `add` brings a deleted element back, so a late renewal cannot. `extend` never shortens a timeout. */
export const Operation = { add: 1, change: 2, extend: 3, delete: 4 } as const;

export const deleted: SetElement = { value: '', expiresMs: 0, timeoutMs: 0 };

export function rowOf({ value, expiresMs, timeoutMs }: SetElement, tag: number): SetRow {
  return { value, expiresMs, timeoutMs, tag };
}

const headBytes = 28;

export function bytesOf(key: string, row: SetElement | undefined): number {
  return row === undefined ? 0 : headBytes + key.length + row.value.length;
}

/** The count; for each row two lengths of 16 bits and three doubles; then all keys and values. */
export function encodeRows(rows: ReadonlyMap<string, SetRow>): Buffer {
  const heads = new DataView(new ArrayBuffer(4 + rows.size * headBytes));
  heads.setUint32(0, rows.size);
  let [at, text] = [4, ''];
  rows.forEach(({ value, expiresMs, timeoutMs, tag }, key) => {
    heads.setUint16(at, key.length);
    heads.setUint16(at + 2, value.length);
    heads.setFloat64(at + 4, expiresMs);
    heads.setFloat64(at + 12, timeoutMs);
    heads.setFloat64(at + 20, tag);
    at += headBytes;
    text += key + value;
  });
  return Buffer.concat([new Uint8Array(heads.buffer), Buffer.from(text, 'latin1')]);
}

/** @throws {CommandFormatError} If the lengths do not add up. */
export function decodeRows({ buffer, byteOffset, length }: Uint8Array): Map<string, SetRow> {
  const bytes = Buffer.from(buffer, byteOffset, length);
  const rows = new Map<string, SetRow>();
  const end = 4 + (length < 4 ? 0 : bytes.readUInt32BE() * headBytes);
  let text = end;
  const take = (count: number): string => {
    text += count;
    return bytes.toString('latin1', text - count, text);
  };
  for (let at = 4; at < end && end <= length; at += headBytes) {
    rows.set(take(bytes.readUInt16BE(at)), {
      value: take(bytes.readUInt16BE(at + 2)),
      expiresMs: bytes.readDoubleBE(at + 4),
      timeoutMs: bytes.readDoubleBE(at + 12),
      tag: bytes.readDoubleBE(at + 20),
    });
  }
  if (text !== length) throw new CommandFormatError('the elements of a set are malformed');
  return rows;
}
