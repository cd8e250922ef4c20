import { expect, it } from 'vitest';
import { simulationOf } from '../../src/testing/seeds.ts';

// Each fails without its rule, until a change shifts the simulator's random draws.
it.each([
  [158154870, 'a record from before a snapshot does not replace a newer connection'],
  [95432649, 'a resync keeps the connection that reused a tuple during an overrun'],
  [418702049, 'a flow that is logged twice stays in the kernels'],
  [194768458, 'a claim that arrives with its commit finds the clash of its NAT port'],
])('seed %i: %s', async (seed) => {
  await expect(simulationOf(seed).run()).resolves.toHaveProperty('coverage');
});
