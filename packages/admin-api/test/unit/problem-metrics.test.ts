import { problem } from '@raftwall/replicator';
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

async function seriesOf(health) {
  const node = new FakeNode();
  node.current = plannedStatus({ planned: [], ...health });
  return (await wholeRegistry(node).registry.metrics()).match(/^raftwall_(root|maintenance).*/gm);
}

const maintenanceOf = (member) => [
  { kind: 'maintenance', member, message: '', remainingMs: 9_000 },
];

it('only a cause is a root problem, and it has the risk of its consequences', async () => {
  const problems = [
    problem('member-unreachable', 'fw2', ''),
    { ...problem('no-quorum', null, ''), consequenceOf: 0 },
    problem('sessions-unproven', null, ''),
  ];
  expect(await seriesOf({ problems })).toEqual([
    'raftwall_root_problem{code="sessions-unproven",severity="warning",member=""} 0',
    'raftwall_root_problem{code="member-unreachable",severity="error",member="fw2"} 1',
  ]);
});

it('maintenance excuses the problems of that member, and no others', async () => {
  const peers = ['fw1', 'fw2', 'fw3'];
  const problems = [
    problem('path-failed', 'fw2', ''),
    problem('rules-differ', null, '', { peers, sides: [['fw1', 'fw3'], ['fw2']] }),
    problem('sets-differ', null, '', { peers, sides: [['fw1', 'fw2'], ['fw3']] }),
  ];
  expect(await seriesOf({ problems, planned: maintenanceOf('fw2') })).toEqual([
    'raftwall_root_problem{code="sets-differ",severity="error",member=""} 1',
    'raftwall_maintenance_remaining_seconds{member="fw2"} 9',
  ]);
});

it('a node under maintenance does not blame the others', async () => {
  const problems = [problem('member-unreachable', 'fw2', '')];
  expect(await seriesOf({ problems, planned: maintenanceOf('fw1') })).toEqual([
    'raftwall_maintenance_remaining_seconds{member="fw1"} 9',
  ]);
});
