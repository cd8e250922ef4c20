import type { Found, Sample, Side } from '../benchmark.ts';

/** A burst with the figures `lostPercent` and `oldestQuery`, or null if the source cannot reach the rate. */
type Step = (side: Side, rate: number) => Promise<Sample | null>;

export const burstRates: readonly number[] = [
  5_000, 10_000, 15_000, 20_000, 30_000, 40_000, 60_000, 80_000,
];
/** Every crash loses the flows that are in transit. Older ones show a backlog. */
export const transitMsMax = 100;

/**
 * Raises the rate for each side until it has a backlog. For the first side, it goes on until that loses a third twice in a row,
 * or to the source's limit.
 *
 * @throws {Error} If the source cannot reach the lowest rate.
 */
export async function findOverload(sides: readonly Side[], step: Step): Promise<Found> {
  const reference = sides[0]!;
  const { rate, keptUp } = await climb(reference, step, true);
  if (rate === 0) throw new Error('The source cannot reach the lowest rate.');
  const figures: Partial<Record<Side, Sample>> = { [reference]: { keptUp } };
  for (const side of sides) figures[side] ??= { keptUp: (await climb(side, step, false)).keptUp };
  return { rate, figures };
}

/** @returns the last rate that the source has reached, and the last one without a backlog */
async function climb(
  side: Side,
  step: Step,
  seeksOverload: boolean,
): Promise<{ rate: number; keptUp: number }> {
  let reached = 0;
  let keptUp = 0;
  let hasBacklog = false;
  for (const rate of burstRates) {
    const sample = await step(side, rate);
    if (sample === null) break;
    reached = rate;
    hasBacklog ||= sample['oldestQuery']! > transitMsMax;
    if (!hasBacklog) keptUp = rate;
    else if (!seeksOverload) break;
    else if (isOverload(sample) && isOverload(await step(side, rate))) break;
  }
  return { rate: reached, keptUp };
}

function isOverload(sample: Sample | null): boolean {
  return sample !== null && sample['lostPercent']! >= 100 / 3;
}
