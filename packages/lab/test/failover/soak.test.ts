import { expect, it } from 'vitest';
import { soak, Timeline } from '../../src/index.ts';

const { RAFTWALL_SOAK_MINUTES, RAFTWALL_SOAK_SEED, RAFTWALL_TEST_LONG } = process.env;
const MINUTES = Number(RAFTWALL_SOAK_MINUTES ?? (RAFTWALL_TEST_LONG === '1' ? 20 : 5));
const SEED = Number(RAFTWALL_SOAK_SEED ?? 5);
/** Behind the last round begun: it mends, becomes ready and agrees. */
const LAST_ROUND_MINUTES = 4;

it(`soak: faults in the order of seed ${SEED}, no session and no committed flow lost, tables equal after each`, {
  timeout: (MINUTES + LAST_ROUND_MINUTES) * 60_000,
}, async () => {
  const timeline = new Timeline(process.stdout);
  const { rounds } = await soak({ minutes: MINUTES, seed: SEED, mode: 'follow', timeline });
  expect(rounds).toBeGreaterThan(0);
});
