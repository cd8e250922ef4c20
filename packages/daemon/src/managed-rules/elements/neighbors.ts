import { inSlices } from '../../runtime/pacing.ts';
import { asPermanent, isPermanent, type SetElement } from './element.ts';
import { boxOf } from './ranges.ts';
import { defaultTimeoutOf, mergesRanges } from './set-header.ts';

/**
 * With `auto-merge`, nft joins adjacent ranges, and gives them the timeout of the first. A permanent range must not expire with
 * the ban before it, so an element that touches one becomes permanent too.
 * @returns the same list if no element does
 */
export async function withPermanentNeighbors(
  elements: readonly SetElement[],
  header: string,
): Promise<readonly SetElement[]> {
  const isMixed = elements.some(isPermanent) && !elements.every(isPermanent);
  if (!mergesRanges(header) || defaultTimeoutOf(header) !== null || !isMixed) return elements;
  const ranges: { readonly at: number; readonly first: bigint; readonly last: bigint }[] = [];
  await inSlices(elements.entries(), ([at, { key }]) => {
    const [range, ...others] = boxOf(key);
    if (others.length === 0 && typeof range!.kind === 'number') ranges.push({ ...range!, at });
  });
  ranges.sort((a, b) => (a.first < b.first ? -1 : 1));
  const runs: SetElement[][] = [];
  for (const [place, { at, first }] of ranges.entries()) {
    if (ranges[place - 1]?.last !== first - 1n) runs.push([]);
    runs.at(-1)!.push(elements[at]!);
  }
  const touching = new Set(
    runs
      .filter((it) => it.some(isPermanent))
      .flat()
      .filter((it) => !isPermanent(it)),
  );
  if (touching.size === 0) return elements;
  return elements.map((it) => (touching.has(it) ? asPermanent(it) : it));
}
