import type { Row, Samples } from '../benchmark.ts';
import { mean, median } from './statistics.ts';

/** For each figure, this tree / the release: the median over the pairs, or the ratio of the means. Empty without both sides. */
export function ratiosToRelease(
  { sync, raftwall = sync, release }: Samples,
  rows: readonly Row[] = [],
): [string, number][] {
  if (raftwall === undefined || release === undefined) return [];
  return Object.keys(release[0]!).map((key) => {
    const [ours, theirs] = [raftwall, release].map((all) => all.flatMap((it) => it[key] ?? []));
    const isMean = rows.some((it) => it.key === key && it.isMean);
    return [
      key,
      isMean ? mean(ours!) / mean(theirs!) : median(ours!.map((it, run) => it / theirs![run]!)),
    ];
  });
}
