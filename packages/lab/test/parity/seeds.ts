import { bySize, newSeedOr } from '../../../raft-ts/test/size.ts';

export const SEEDS_PER_CLUSTER = 20;

const { RAFTWALL_PARITY_SEED, RAFTWALL_PARITY_SEEDS } = process.env;
const firstSeed = Number(
  RAFTWALL_PARITY_SEED ?? newSeedOr(bySize({ gate: 1, long: 2 })) * SEEDS_PER_CLUSTER,
);
const seedCount = Number(RAFTWALL_PARITY_SEEDS ?? bySize({ gate: 20, long: 100, nightly: 300 }));

/** The first seed of each cluster. */
export const clusterSeeds: number[] = Array.from(
  { length: Math.ceil(seedCount / SEEDS_PER_CLUSTER) },
  (_, at) => firstSeed + at * SEEDS_PER_CLUSTER,
);
