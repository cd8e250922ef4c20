import { inSlices } from '../../runtime/pacing.ts';
import type { SetElement } from './element.ts';
import { type Box, boxOf, keyOf, outside } from './ranges.ts';

export interface SubtractionOptions {
  /** The set has the flag `interval`, so a part of an element can go. */
  readonly hasRanges: boolean;
  /** In a map, an element goes only if the other one has its value. */
  readonly needsEqualValue?: boolean;
}

interface Cutter {
  readonly box: Box;
  readonly value: string;
  /** The highest end of the first field, in this cutter and in those that begin before it. */
  reach: bigint;
}

/** The elements, or the parts of their ranges, that the others do not cover. */
export async function without(
  elements: readonly SetElement[],
  others: readonly SetElement[],
  { hasRanges, needsEqualValue = false }: SubtractionOptions,
): Promise<readonly SetElement[]> {
  if (elements.length === 0 || others.length === 0) return elements;
  const cuts = (element: SetElement, value: string | undefined): boolean =>
    needsEqualValue ? value === element.value : value !== undefined;
  const values = new Map<string, string>();
  await inSlices(others.values(), ({ key, value }) => values.set(key, value));
  const unmatched = elements.filter((it) => !cuts(it, values.get(it.key)));
  if (!hasRanges || unmatched.length === 0) return unmatched;

  const cutters = await cuttersOf(others);
  const result: SetElement[] = [];
  await inSlices(unmatched.values(), (element) => {
    const whole = boxOf(element.key);
    const keep = (part: Box): void => {
      result.push(part === whole ? element : { ...element, key: keyOf(part) });
    };
    let parts: readonly Box[] = [whole];
    for (const { box, value, reach } of near(cutters, whole)) {
      // No further cutter reaches a part above this one's reach.
      const isFinal = (part: Box): boolean => part[0]!.first > reach;
      parts.filter(isFinal).forEach(keep);
      parts = parts.filter((it) => !isFinal(it));
      if (cuts(element, value)) parts = parts.flatMap((it) => outside(it, box));
    }
    parts.forEach(keep);
  });
  return result;
}

/** Sorted by the start of their first field. */
async function cuttersOf(elements: readonly SetElement[]): Promise<readonly Cutter[]> {
  const cutters: Cutter[] = [];
  await inSlices(elements.values(), ({ key, value }) =>
    cutters.push({ box: boxOf(key), value, reach: 0n }),
  );
  cutters.sort((a, b) => (a.box[0]!.first < b.box[0]!.first ? -1 : 1));
  let reach = 0n;
  for (const it of cutters) {
    if (it.box[0]!.last > reach) reach = it.box[0]!.last;
    it.reach = reach;
  }
  return cutters;
}

/** Those that may overlap the box, from the highest downwards. */
function* near(cutters: readonly Cutter[], box: Box): Generator<Cutter> {
  const { first, last } = box[0]!;
  let [low, high] = [0, cutters.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (cutters[middle]!.box[0]!.first <= last) low = middle + 1;
    else high = middle;
  }
  for (let at = low - 1; at >= 0 && cutters[at]!.reach >= first; at -= 1) yield cutters[at]!;
}
