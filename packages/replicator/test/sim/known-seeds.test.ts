import { expect, it } from 'vitest';
import { simulationOf } from '../../src/testing/seeds.ts';

// Each fails without its rule, until a change shifts the simulator's random draws.
it.each([
  [535038087, "a forwarding standby keeps its connection's generation through a snapshot"],
  [194768458, 'a claim that arrives with its commit finds the clash of its NAT port'],
])('seed %i: %s', async (seed) => {
  await expect(simulationOf(seed).run()).resolves.toHaveProperty('coverage');
});
