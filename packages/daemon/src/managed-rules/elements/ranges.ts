// The keys of a set with the flag `interval`, as ranges of numbers.
import { ipText, parsePrefix } from '../../config/ip.ts';
import { fieldsOf } from './element.ts';

/** One field of a key. */
interface Range {
  readonly first: bigint;
  readonly last: bigint;
  /** The bytes of an address, 0 for a number, or the text of a field such as a name, which equals only itself. */
  readonly kind: number | string;
}

/** A range for each field of a key. */
export type Box = readonly Range[];

export function boxOf(key: string): Box {
  return fieldsOf(key).map(rangeOf);
}

export function keyOf(box: Box): string {
  return box.map(rangeText).join(' . ');
}

/** @returns the parts of the box outside the other one; the box itself if they have nothing in common */
export function outside(box: Box, other: Box): readonly Box[] {
  if (!box.every((range, at) => overlap(range, other[at]))) return [box];
  const parts: Box[] = [];
  let rest = box;
  for (const [at, range] of box.entries()) {
    const { first, last } = other[at]!;
    if (range.first < first) {
      parts.push(rest.with(at, { ...range, last: first - 1n }));
      rest = rest.with(at, { ...range, first });
    }
    if (range.last > last) {
      parts.push(rest.with(at, { ...range, first: last + 1n }));
      rest = rest.with(at, { ...rest[at]!, last });
    }
  }
  return parts;
}

function overlap(a: Range, b: Range | undefined): boolean {
  return a.kind === b?.kind && a.first <= b.last && b.first <= a.last;
}

function rangeOf(field: string): Range {
  const [from = '', to = from] = field.split('-');
  const [start, end] = [prefixRangeOf(from), to === from ? undefined : prefixRangeOf(to)];
  if (start === null || end === null) return { first: 0n, last: 0n, kind: field };
  return { ...start, last: (end ?? start).last };
}

function prefixRangeOf(text: string): Range | null {
  if (/^(?:\d+|0x[\da-f]+)$/.test(text))
    return { first: BigInt(text), last: BigInt(text), kind: 0 };
  const prefix = parsePrefix(text);
  if (prefix === null) return null;
  const { bytes, bits } = prefix;
  const first = BigInt(`0x${Buffer.from(bytes).toString('hex')}`);
  const hostMask = (1n << BigInt(8 * bytes.length - bits)) - 1n;
  return { first, last: first | hostMask, kind: bytes.length };
}

function rangeText({ first, last, kind }: Range): string {
  if (typeof kind === 'string') return kind;
  const textOf = (value: bigint): string =>
    kind === 0
      ? `${value}`
      : ipText(Buffer.from(value.toString(16).padStart(2 * kind, '0'), 'hex'));
  return first === last ? textOf(first) : `${textOf(first)}-${textOf(last)}`;
}
