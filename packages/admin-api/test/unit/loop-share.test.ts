import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LoopShare } from '../../src/load/loop-share.ts';

let nowMs: number;
let share: LoopShare;

/** Time passes only by work and by the pauses of the share. */
beforeEach(() => {
  nowMs = 0;
  share = new LoopShare(() => nowMs);
  vi.stubGlobal('setTimeout', (callback: () => void, delayMs: number) => {
    nowMs += delayMs;
    setImmediate(callback);
  });
});

afterEach(() => void vi.unstubAllGlobals());

async function work(queue: string, milliseconds: number): Promise<number> {
  await share.turn(queue);
  // Promise callbacks belong to the turn.
  await Promise.resolve();
  nowMs += milliseconds;
  return nowMs;
}

it('keeps work to a third of the time', async () => {
  await Promise.all(Array.from({ length: 1000 }, () => work('a', 15)));
  expect(15_000 / nowMs).toBeCloseTo(1 / 3, 2);
});

it('does not delay occasional work', async () => {
  expect([await work('a', 15), await work('a', 15), await work('a', 15)]).toEqual([15, 30, 45]);
});

it('lets the event loop continue after each long turn', async () => {
  const all = Promise.all([work('a', 15), work('b', 15)]);
  await new Promise(setImmediate);
  expect(nowMs).toBe(15);
  await all;
});

it('serves another queue before a backlog', async () => {
  const backlog = Promise.all(Array.from({ length: 100 }, () => work('a', 15)));
  expect(await work('b', 1)).toBe(16);
  await backlog;
});

it('does not count a long stop of the process in full', async () => {
  await work('a', 60_000);
  expect(await work('a', 1)).toBeLessThan(61_000);
});
