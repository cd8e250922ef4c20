import { expect, it, onTestFinished, vi } from 'vitest';
import { onBeat } from '../../src/runtime/beat.ts';

it('work that has started at different times shares its wake-ups, until it is stopped', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const times: number[] = [];
  const note = (): void => void times.push(performance.now());
  vi.advanceTimersByTime(130);
  const stopFast = onBeat(500, note);
  vi.advanceTimersByTime(210);
  const stopSlow = onBeat(1_000, note);
  vi.advanceTimersByTime(1_200);
  stopFast();
  stopSlow();
  vi.advanceTimersByTime(2_000);
  expect(times).toEqual([500, 1_000, 1_000, 1_500]);
});
