import { expect, it } from 'vitest';
import { FakeNode } from '../fixtures/fake-node.ts';
import { plannedStatus } from '../fixtures/planned-status.ts';
import { wholeRegistry } from '../fixtures/whole-registry.ts';

it('planned work is counted, and its problems have no series', async () => {
  const node = new FakeNode();
  const { registry } = wholeRegistry(node);
  expect(await registry.metrics()).toContain('\nraftwall_planned_changes 0\n');
  node.current = plannedStatus();
  expect((await registry.metrics()).match(/^raftwall_(problem|planned).*/gm)).toEqual([
    'raftwall_problem{code="config-changed",severity="warning",member="fw1"} 1',
    'raftwall_planned_changes 1',
  ]);
});
