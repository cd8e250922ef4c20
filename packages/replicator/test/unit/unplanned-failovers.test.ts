import { expect, it } from 'vitest';
import { UnplannedFailovers } from '../../src/health/unplanned-failovers.ts';

const priorities = (ready) => ({ default: { ready, current: ready, weight: 50 } });
const status = { node: 'fw2', members: [{ id: 'fw2', vrrpPriorities: priorities(150) }] };
const arrival = (takeover, report = {}, masterAtMs = 0) => ({
  ...{ group: 'default', epoch: 2, masterAtMs },
  takeover: { from: 'fw1', ...takeover },
  report: { priorities: priorities(100), ...report },
});

it.each([
  ['a failback', 0, { cause: 'vrrp-priority' }],
  ['a failback whose origin resyncs for long', 0, { cause: 'not-ready' }],
  ['a drain without VRRP', 0, { cause: 'leader-change' }, { notReady: { reason: 'drained' } }],
  ['the reboot of a lone firewall', 0, { cause: 'reboot', from: 'fw2' }],
  ['a track script on the MASTER', 1, { cause: 'vrrp-priority' }, { priorities: priorities(160) }],
  [
    'the same with equal priorities',
    1,
    { cause: 'vrrp-priority' },
    { priorities: priorities(150) },
  ],
  ['a fault of the MASTER', 1, { cause: 'not-ready', text: 'fw1 has no rules.' }],
  ['an election', 1, { cause: 'leader-change' }],
  ['the death of a drained MASTER', 1, { cause: 'node-lost' }, { notReady: { reason: 'drained' } }],
])('%s counts as %i unplanned failovers', (_, count, takeover, report = {}) => {
  const failovers = new UnplannedFailovers();
  failovers.note(arrival(takeover, report), status, 0);
  expect(failovers.list(1_000)).toHaveLength(count);
});

it('a takeover counts once, also if the quorum returns long after it', () => {
  const failovers = new UnplannedFailovers();
  failovers.note(arrival({ cause: 'node-lost' }), status, 1_000);
  expect(failovers.list(3_000)).toMatchObject([{ from: 'fw1', ageMs: 2_000 }]);
  failovers.note(arrival({ cause: 'node-lost' }), status, 900_000);
  expect(failovers.list(901_000)).toEqual([]);
  failovers.note(arrival({ cause: 'node-lost' }, {}, 950_000), status, 951_000);
  expect(failovers.list(952_000)).toHaveLength(1);
});
