import { createHash } from 'node:crypto';
import { CommandFormatError } from '../../../base/errors.ts';

/** An element of an nftables set or an ipset, without its key. Keys and values are the kernel's bytes, as Latin-1 strings. */
export interface SetElement {
  /** A map's data, the comment, and whatever else time does not change. */
  readonly value: string;
  /** Infinite for a permanent element, 0 for a deleted one. */
  readonly expiresMs: number;
  /** The timeout that it was given; 0 if that is not known. */
  readonly timeoutMs: number;
  /** Whether it has a counter or the like. undefined if that is not known. */
  readonly statements?: number | undefined;
}

/** In the table, the tag is the log index of the last change. In a batch it is an `Operation`. */
export interface SetRow extends SetElement {
  readonly tag: number;
  /** A `Source`, or a result of `foundOn`. */
  readonly source?: number;
}

/**
 * How an element came into the set. A load replaces only those that are known to be declared.
 * Releases 0.4.0 and 0.5.0 have stored `guessed` and `swapped`, also for bans. Like a result of `foundOn`, they mean that the source is unknown.
 */
export const Source = {
  runTime: 0,
  guessed: 1,
  swapped: 2,
  /** From feature level 5. */
  declared: 0x200_0000,
  /** From feature level 5: a range that nft has made of a declared one, and perhaps of run-time elements. */
  merged: 0x200_0001,
} as const;

/** The source of an element that a firewall has had before raftwalld could see how it came there. */
export function foundOn(node: string): number {
  return 3 + createHash('sha256').update(node).digest().readUIntBE(0, 3);
}

export function isUnknown(source: number = Source.runTime): boolean {
  return source !== Source.runTime && source < Source.declared;
}

/** Knowledge wins. The result for two unknown sources must not change, because members of all releases apply the same log. */
export function combinedSource(a: number = Source.runTime, b: number = Source.runTime): number {
  if (a === Source.runTime || a === b) return b;
  if (b === Source.runTime) return a;
  if (isUnknown(a) && isUnknown(b)) return Source.guessed;
  return a === Source.declared || b === Source.declared ? Source.declared : Source.merged;
}

/** Only `add` brings a deleted element back, so a late renewal cannot. `extend` never shortens a timeout. `declare` changes only the source. */
export const Operation = { add: 1, change: 2, extend: 3, delete: 4, declare: 5 } as const;

export const deleted: SetElement = { value: '', expiresMs: 0, timeoutMs: 0 };

export function rowOf(
  { value, expiresMs, timeoutMs, statements }: SetElement,
  tag: number,
  source: number = Source.runTime,
): SetRow {
  return { value, expiresMs, timeoutMs, statements, tag, source };
}

const headBytes = 28;
const tailBytes = 5;

export function bytesOf(key: string, row: SetElement | undefined): number {
  return row === undefined ? 0 : headBytes + key.length + row.value.length;
}

/**
 * The count; for each row two lengths of 16 bits and three doubles; then all keys and values. If any row has a source or statements,
 * those of all rows follow.
 */
export function encodeRows(rows: ReadonlyMap<string, SetRow>): Buffer {
  const heads = new DataView(new ArrayBuffer(4 + rows.size * headBytes));
  heads.setUint32(0, rows.size);
  const tails = Buffer.alloc(rows.size * tailBytes);
  let [at, tailAt, text, hasTails] = [4, 0, '', false];
  rows.forEach(({ value, expiresMs, timeoutMs, tag, source = 0, statements = -1 }, key) => {
    tailAt = tails.writeInt8(statements, tails.writeUInt32BE(source, tailAt));
    hasTails ||= source > 0 || statements >= 0;
    heads.setUint16(at, key.length);
    heads.setUint16(at + 2, value.length);
    heads.setFloat64(at + 4, expiresMs);
    heads.setFloat64(at + 12, timeoutMs);
    heads.setFloat64(at + 20, tag);
    at += headBytes;
    text += key + value;
  });
  return Buffer.concat([
    new Uint8Array(heads.buffer),
    Buffer.from(text, 'latin1'),
    ...(hasTails ? [tails] : []),
  ]);
}

/** @throws {CommandFormatError} If the lengths do not add up. */
export function decodeRows({ buffer, byteOffset, length }: Uint8Array): Map<string, SetRow> {
  const bytes = Buffer.from(buffer, byteOffset, length);
  const rows = new Map<string, SetRow>();
  const count = length < 4 ? 0 : bytes.readUInt32BE();
  const end = 4 + count * headBytes;
  let [text, tail] = [end, end];
  for (let at = 4; at < end && end <= length; at += headBytes)
    tail += bytes.readUInt16BE(at) + bytes.readUInt16BE(at + 2);
  const hasTails = tail + count * tailBytes === length;
  if (tail !== length && !hasTails)
    throw new CommandFormatError('the elements of a set are malformed');
  const take = (size: number): string => {
    text += size;
    return bytes.toString('latin1', text - size, text);
  };
  for (let at = 4; at < end; at += headBytes, tail += tailBytes) {
    const statements = hasTails ? bytes.readInt8(tail + 4) : -1;
    rows.set(take(bytes.readUInt16BE(at)), {
      value: take(bytes.readUInt16BE(at + 2)),
      expiresMs: bytes.readDoubleBE(at + 4),
      timeoutMs: bytes.readDoubleBE(at + 12),
      statements: statements < 0 ? undefined : statements,
      tag: bytes.readDoubleBE(at + 20),
      source: hasTails ? bytes.readUInt32BE(tail) : Source.runTime,
    });
  }
  return rows;
}
