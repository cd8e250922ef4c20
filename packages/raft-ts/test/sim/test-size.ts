import { randomInt } from 'node:crypto';

type TestSize = 'gate' | 'long' | 'nightly';

function sizeOf(env: NodeJS.ProcessEnv): TestSize {
  if (!env['RAFTWALL_TEST_LONG']) return 'gate';
  return env['RAFTWALL_TEST_NIGHTLY'] ? 'nightly' : 'long';
}

export const testSize: TestSize = sizeOf(process.env);

/** 1, or a new seed, which is printed. */
export function firstSeedOf(name: string, isNew: boolean = testSize === 'nightly'): number {
  if (!isNew) return 1;
  const seed = randomInt(1_000_000, 200_000_000);
  console.log(`${name}: the first seed is ${seed}`);
  return seed;
}
