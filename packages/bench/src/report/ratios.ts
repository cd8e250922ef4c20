import type { Row, Samples, Side } from '../benchmark.ts';
import { mean, median } from './statistics.ts';

/** For each figure, a side / the release: the median over the pairs, or the ratio of the means. Empty without both sides. */
export function ratiosToRelease(
  samples: Samples,
  rows: readonly Row[] = [],
  side: Side = 'raftwall',
): [string, number][] {
  const { [side]: own, release } = samples;
  if (own === undefined || release === undefined) return [];
  return Object.keys(release[0]!).map((key) => {
    const [ours, theirs] = [own, release].map((all) => all.flatMap((it) => it[key] ?? []));
    if (rows.some((it) => it.key === key && it.isMean)) return [key, mean(ours!) / mean(theirs!)];
    // Two runs without a loss are equal, and 0 / 0 cannot be sorted.
    return [key, median(ours!.map((it, run) => (it === theirs![run] ? 1 : it / theirs![run]!)))];
  });
}
