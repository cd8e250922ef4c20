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
  refused.check();
  members.pop();
  vi.advanceTimersByTime(afterMs);
  refused.check();
  refused.onStrangerRefused('fw2', '10.77.0.2');
  refused.onRefused({ peer: 'fw2', reason: 'not-member', message: 'refused' });
  expect(refused.check()).toHaveLength(count);
  expect(logger.warn).toHaveBeenCalledTimes(count);
});
