import { expect, it, vi } from 'vitest';
import { Alarm } from '../../src/base/tasks.ts';

it('an alarm for a time in the past has no negative delay, of which Node.js would warn', () => {
  const clock = { nowMs: () => 1_000, setTimer: vi.fn() };
  new Alarm(clock, () => undefined).set(998);
  expect(clock.setTimer).toHaveBeenCalledExactlyOnceWith(0, expect.any(Function));
});
