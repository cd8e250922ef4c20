import { afterEach, expect, it, vi } from 'vitest';
import { RefusedPeers } from '../../src/health/members/refused-peers.ts';

afterEach(() => vi.useRealTimers());

it.each([
  ['leaves is not reported while its daemon stops', true, 5_000, 0],
  ['has left is reported if its daemon keeps running', true, 61_000, 1],
  ['was removed while it was down is reported at once', false, 0, 1],
])('a member that %s', (_, connected, afterMs, count) => {
  vi.useFakeTimers();
  const members = [
    { id: 'fw1', connected: true },
    { id: 'fw2', connected },
  ];
  const logger = { warn: vi.fn() };
  const refused = new RefusedPeers({ node: 'fw1' }, { members: () => members, logger });
  refused.poll();
  members.pop();
  vi.advanceTimersByTime(afterMs);
  refused.poll();
  refused.onStrangerRefused('fw2', '10.77.0.2');
  refused.onRefused({ peer: 'fw2', reason: 'not-member', message: 'refused' });
  expect(refused.problems).toHaveLength(count);
  expect(logger.warn).toHaveBeenCalledTimes(count);
});

it('reading the problems changes nothing', () => {
  const members = ['fw1', 'fw2'].map((id) => ({ id, connected: true }));
  const refused = new RefusedPeers({ node: 'fw1' }, { members: () => members, logger: {} });
  expect(refused.problems).toEqual([]);
  members.pop();
  refused.onStrangerRefused('fw2', '10.77.0.2');
  expect(refused.problems).toHaveLength(1);
});
