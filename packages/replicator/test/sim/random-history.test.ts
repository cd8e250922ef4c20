import { Random } from 'raft-ts/testing';
import { expect, it } from 'vitest';
import { RandomHistory } from '../support/random-history.ts';

const steps = 12;
const seeds = process.env['RAFTWALL_TEST_LONG'] ? 2_000 : 60;

it(`whatever happens: in the end every table and kernel has the connections that live, and no others (${seeds} seeds)`, {
  timeout: seeds * 2_000,
}, async () => {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const history = await RandomHistory.start(new Random(seed));
    for (let step = 0; step < steps; step += 1) await history.step();
    const differences = await history.differences();
    expect(differences, `seed ${seed}: ${history.events.join('; ')}`).toEqual([]);
  }
});
