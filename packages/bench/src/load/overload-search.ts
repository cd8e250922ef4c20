import type { Found, Sample, Side } from '../benchmark.ts';

/** A burst with the figures `lostPercent` and `oldestQuery`, or null if the source cannot reach the rate. */
type Step = (side: Side, rate: number) => Promise<Sample | null>;

export const burstRates: readonly number[] = [
  5_000, 10_000, 15_000, 20_000, 30_000, 40_000, 60_000, 80_000,
];
/** Every crash loses the flows that are in transit. Older ones show a backlog. */
export const transitMsMax = 100;

/**
 * Raises the rate for each side until it has a backlog, and for the release until it loses a third twice in a row.
 * Without the release, the first side takes its place.
 *
 * @throws {Error} If the source reaches its limit before that overload.
 */
export async function findOverload(sides: readonly Side[], step: Step): Promise<Found> {
  const reference = sides.includes('release') ? 'release' : sides[0]!;
  const { rate, keptUp } = await climb(reference, step, true);
  if (rate === null)
    throw new Error(`The source cannot make the side ${reference} lose a third of the flows.`);
  const figures: Partial<Record<Side, Sample>> = { [reference]: { keptUp } };
  for (const side of sides) figures[side] ??= { keptUp: (await climb(side, step, false)).keptUp };
  return { rate, figures };
}

async function climb(
  side: Side,
  step: Step,
  seeksOverload: boolean,
): Promise<{ rate: number | null; keptUp: number }> {
  let keptUp = 0;
  let hasBacklog = false;
  for (const rate of burstRates) {
    const sample = await step(side, rate);
    if (sample === null) break;
    hasBacklog ||= sample['oldestQuery']! > transitMsMax;
    if (!hasBacklog) keptUp = rate;
    else if (!seeksOverload) break;
    else if (isOverload(sample) && isOverload(await step(side, rate))) return { rate, keptUp };
  }
  return { rate: null, keptUp };
}

function isOverload(sample: Sample | null): boolean {
  return sample !== null && sample['lostPercent']! >= 100 / 3;
}
