import { randomInt } from 'node:crypto';

type TestSize = 'gate' | 'long' | 'nightly';

function sizeOf(environment: NodeJS.ProcessEnv): TestSize {
  if (environment['RAFTWALL_TEST_NIGHTLY']) return 'nightly';
  return environment['RAFTWALL_TEST_LONG'] ? 'long' : 'gate';
}

export const testSize: TestSize = sizeOf(process.env);

/** Chooses a number of repetitions or a duration. `long` also stands for a size that is left out. */
export function bySize<T>(sizes: { gate?: T; long: T; nightly?: T }): T {
  return sizes[testSize] ?? sizes.long;
}

/** How often a test repeats itself with other random values. The gate runs a fifth of them. */
export function repetitions(full: number): number {
  return bySize({ gate: Math.ceil(full / 5), long: full });
}

/** Only the nightly job may depend on chance. The test must print its seed. */
export function newSeedOr(fixed: number, isNew: boolean = testSize === 'nightly'): number {
  return isNew ? randomInt(1_000_000, 100_000_000) : fixed;
}

/** The first seed of a search, which is printed. */
export function firstSeedOf(name: string, isNew?: boolean): number {
  const seed = newSeedOr(1, isNew);
  console.log(`${name}: the first seed is ${seed}`);
  return seed;
}
