import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, expect, it, vi } from 'vitest';
import { Inbox } from '../../src/data-thread/inbox.ts';

afterEach(() => vi.restoreAllMocks());

it('runs one message in each turn, and all when they have waited too long', async () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const handled = [];
  const inbox = new Inbox((it) => handled.push(it));
  for (const it of [1, 2, 3, 4]) inbox.add(it);
  await nextTurn();
  await nextTurn();
  expect(handled).toEqual([1, 2]);
  now.mockReturnValue(20);
  await nextTurn();
  expect(handled).toEqual([1, 2, 3, 4]);
});
