import { randomInt } from 'node:crypto';

const isNightly = process.env['RAFTWALL_TEST_NIGHTLY'] === '1';
const isLong = isNightly || process.env['RAFTWALL_TEST_LONG'] === '1';

/** Chooses a number of repetitions or a duration. `long` also stands for a size that is left out. */
export function bySize<T>(sizes: { gate?: T; long: T; nightly?: T }): T {
  if (isNightly) return sizes.nightly ?? sizes.long;
  return isLong ? sizes.long : (sizes.gate ?? sizes.long);
}

/** Only the nightly job may depend on chance. The test must print its seed. */
export function newSeedOr(fixed: number): number {
  return isNightly ? randomInt(1_000_000) : fixed;
}

/** How often a test repeats itself with other random values. The gate runs a fifth of them. */
export function repetitions(full: number): number {
  return bySize({ gate: Math.ceil(full / 5), long: full });
}
