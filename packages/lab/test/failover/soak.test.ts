import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { bySize, newSeedOr } from '../../../raft-ts/test/size.ts';
import { soak, Timeline } from '../../src/index.ts';

const { RAFTWALL_SOAK_MINUTES, RAFTWALL_SOAK_SEED } = process.env;
const MINUTES = Number(RAFTWALL_SOAK_MINUTES ?? bySize({ long: 5, nightly: 60 }));
/** Each commit has other faults, and the same ones in every run. */
const seedOfCommit = () =>
  Number.parseInt(execFileSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' }).slice(0, 7), 16);
const SEED = Number(RAFTWALL_SOAK_SEED ?? newSeedOr(seedOfCommit()));
/** Behind the last round begun: it mends, becomes ready and agrees. */
const LAST_ROUND_MINUTES = 4;

it(`soak: faults in the order of seed ${SEED}, no session and no committed flow lost, tables equal after each`, {
  timeout: (MINUTES + LAST_ROUND_MINUTES) * 60_000,
}, async () => {
  const timeline = new Timeline(process.stdout);
  const { rounds } = await soak({ minutes: MINUTES, seed: SEED, mode: 'follow', timeline });
  expect(rounds).toBeGreaterThan(0);
});
