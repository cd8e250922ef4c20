import type { NftLayout } from './nft-layout.ts';

/** The first and the last value of each field of a concatenation. They are big-endian, so they compare as texts. */
type Box = readonly (readonly [first: string, last: string])[];

/** Sorts after every key. A range that reaches the last value has no end. */
const openEnd = '\uffff';

function padded(bytes: number): number {
  return (bytes + 3) & ~3;
}

function keyOf(box: Box): string {
  const corner = (side: 0 | 1): string =>
    box.map((field) => field[side].padEnd(padded(field[side].length), '\0')).join('');
  return corner(0) + corner(1);
}

/** The catch-all element has no box. */
function boxesOf(keys: Iterable<string>, { fieldBytes, keyBytes }: NftLayout): Map<string, Box> {
  const boxes = new Map<string, Box>();
  for (const key of keys) {
    const lastKey = key.slice(-keyBytes);
    let next = 0;
    const box = fieldBytes.map((bytes) => {
      const start = next;
      next += padded(bytes);
      return [key.slice(start, start + bytes), lastKey.slice(start, start + bytes)] as const;
    });
    if (key !== '') boxes.set(key, box);
  }
  return boxes;
}

/** The kernel refuses a new element whose first or last key lies in an older one. Other overlaps are allowed, and the older element wins. */
function blocks(older: Box, added: Box): boolean {
  const has = (corner: 0 | 1): boolean =>
    older.every(([first, last], at) => first <= added[at]![corner] && added[at]![corner] <= last);
  return has(0) || has(1);
}

/** For concatenated ranges. @returns `added`, and those of `present` that block them, in an order in which the kernel takes them all */
export function insertionOrder(
  added: readonly string[],
  present: Iterable<string>,
  layout: NftLayout,
): string[] {
  const waiting = boxesOf([...added, ...present], layout);
  const order: string[] = [];
  const visit = (key: string): void => {
    const box = waiting.get(key);
    if (box === undefined) return;
    waiting.delete(key);
    waiting.forEach((other, otherKey) => {
      if (blocks(other, box)) visit(otherKey);
    });
    order.push(key);
  };
  for (const key of added.toReversed()) visit(key);
  return order.reverse();
}

/** Whether two concatenated ranges with different values overlap so that either could be the older one. */
export function dependsOnOrder(values: ReadonlyMap<string, string>, layout: NftLayout): boolean {
  const sorted = [...boxesOf(values.keys(), layout)];
  // The sweep goes along the field that sets the most ranges apart.
  const counts = layout.fieldBytes.map((_, at) => new Set(sorted.map(([, it]) => it[at]![0])).size);
  const axis = counts.indexOf(Math.max(...counts));
  sorted.sort(([, a], [, b]) => (a[axis]![0] < b[axis]![0] ? -1 : 1));
  return sorted.some(([key, a], at) => {
    for (let next = at + 1; next < sorted.length; next += 1) {
      const [otherKey, b] = sorted[next]!;
      if (b[axis]![0] > a[axis]![1]) break;
      const meets = a.every(([first, last], it) => first <= b[it]![1] && b[it]![0] <= last);
      if (meets && values.get(key) !== values.get(otherKey) && !blocks(a, b) && !blocks(b, a))
        return true;
    }
    return false;
  });
}

/** @param others elements that one set has had together @returns those of `keys` that no set can have beside them */
export function conflicting(
  keys: readonly string[],
  others: readonly string[],
  layout: NftLayout,
): readonly string[] {
  if (keys.length === 0 || others.length === 0) return [];
  return [...remainders(keys, others, layout).keys()];
}

/** For each range that no set can have beside the others: its parts outside those that are in its way. */
export function remainders(
  keys: readonly string[],
  others: readonly string[],
  layout: NftLayout,
): Map<string, string[]> {
  if (keys.length === 0) return new Map();
  if (layout.hasPairs) return plainRemainders(keys, others, layout);
  return layout.fieldBytes.length > 0 ? boxRemainders(keys, others, layout) : new Map();
}

function boxRemainders(
  keys: readonly string[],
  others: readonly string[],
  layout: NftLayout,
): Map<string, string[]> {
  const boxes = [...boxesOf(others, layout).values()];
  const partsOf = (box: Box): Box[] => {
    const rival = boxes.find((it) => blocks(box, it) && blocks(it, box));
    return rival === undefined ? [box] : outside(box, rival).flatMap(partsOf);
  };
  const result = new Map<string, string[]>();
  for (const [key, box] of boxesOf(keys, layout)) {
    const parts = partsOf(box);
    if (parts[0] !== box) result.set(key, parts.map(keyOf));
  }
  return result;
}

/** Cuts off what lies below and above `other`, field by field. The two must overlap. */
function outside(box: Box, other: Box): Box[] {
  const parts: Box[] = [];
  let rest = box;
  for (const [at, [first, last]] of box.entries()) {
    const [low, high] = other[at]!;
    const [isBelow, isAbove] = [first < low, high < last];
    if (isBelow) parts.push(rest.with(at, [first, plus(low, -1n)]));
    if (isAbove) parts.push(rest.with(at, [plus(high, 1n), last]));
    rest = rest.with(at, [isBelow ? low : first, isAbove ? high : last]);
  }
  return parts;
}

function plus(value: string, step: bigint): string {
  const hex = Buffer.from(value, 'latin1').toString('hex');
  const sum = (BigInt(`0x${hex}`) + step).toString(16).padStart(hex.length, '0');
  return Buffer.from(sum, 'hex').toString('latin1');
}

function plainRemainders(
  keys: readonly string[],
  others: readonly string[],
  { keyBytes }: NftLayout,
): Map<string, string[]> {
  const result = new Map<string, string[]>();
  const startOf = (key: string): string => key.slice(0, keyBytes);
  const endOf = (key: string): string => key.slice(keyBytes) || openEnd;
  const sorted = others.filter(Boolean).sort();
  let first = 0;
  for (const key of keys.filter(Boolean).sort()) {
    const end = endOf(key);
    const parts: string[] = [];
    let from = startOf(key);
    while (first < sorted.length && endOf(sorted[first]!) <= from) first += 1;
    for (let at = first; at < sorted.length && startOf(sorted[at]!) < end; at += 1) {
      const other = sorted[at]!;
      if (startOf(other) > from) parts.push(from + startOf(other));
      if (endOf(other) > from) from = endOf(other);
    }
    if (from === startOf(key)) continue;
    if (from < end) parts.push(from + key.slice(keyBytes));
    result.set(key, parts);
  }
  return result;
}
