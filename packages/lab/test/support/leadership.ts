import { expect } from 'vitest';

/**
 * The active node takes the leadership a few seconds after it gets the VIPs. There is no leader
 * for a moment then, and no node calls the sessions safe. A test that asks only once waits for this.
 */
export async function activeNodeLeads(status) {
  await expect
    .poll(status)
    .toSatisfy(
      ({ quorum, leader, active }) => quorum && leader === active,
      'the active node leads',
    );
}
