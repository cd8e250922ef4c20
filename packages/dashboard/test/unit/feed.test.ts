import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Feed } from '../../src/page/live/feed.ts';

beforeEach(
  () => void vi.useFakeTimers({ toFake: ['setInterval', 'setTimeout', 'Date', 'performance'] }),
);
afterEach(() => void vi.useRealTimers());

/** Each request takes 400 ms, and its answer is its number. */
function countingFeed() {
  const state = { isPaused: false, requests: 0, shown: [] as (number | null)[] };
  const session = new AbortController();
  const read = () => {
    state.requests += 1;
    const number = state.requests;
    return new Promise<number>((resolve) => setTimeout(resolve, 400, number));
  };
  const show = (value: number | null) => void state.shown.push(value);
  const options = { intervalMs: 1000, isPaused: () => state.isPaused, read, show };
  return { state, session, feed: new Feed(options, session.signal) };
}

it('repeats its request an interval after each answer, unless it is paused', async () => {
  const { state, feed } = countingFeed();
  feed.refresh();
  await vi.advanceTimersByTimeAsync(1399);
  expect(state.requests).toBe(1);
  await vi.advanceTimersByTimeAsync(1);
  expect(state.requests).toBe(2);
  state.isPaused = true;
  await vi.advanceTimersByTimeAsync(5000);
  expect(state.requests).toBe(2);
  state.isPaused = false;
  await vi.advanceTimersByTimeAsync(200);
  expect(state.requests).toBe(3);
});

it('refreshes during a request cause one more, after it', async () => {
  const { state, feed } = countingFeed();
  for (let i = 0; i < 5; i += 1) feed.refresh();
  await vi.advanceTimersByTimeAsync(399);
  expect(state.requests).toBe(1);
  await vi.advanceTimersByTimeAsync(900);
  expect(state.shown).toEqual([1, 2]);
});

it('shows no answer that was requested before a reset, and none after its end', async () => {
  const { state, session, feed } = countingFeed();
  feed.refresh();
  feed.reset();
  await vi.advanceTimersByTimeAsync(800);
  feed.refresh();
  session.abort();
  await vi.advanceTimersByTimeAsync(5000);
  expect(state).toMatchObject({ requests: 3, shown: [null, 2] });
});

it('an answer ages when the wall clock steps back, and while the machine sleeps', async () => {
  const { state, feed } = countingFeed();
  feed.refresh();
  state.isPaused = true;
  await vi.advanceTimersByTimeAsync(5400);
  vi.setSystemTime(Date.now() - 60_000);
  expect(feed.answer.at.ageMs).toBe(5000);
  vi.setSystemTime(Date.now() + 120_000);
  expect(feed.answer.at.ageMs).toBe(65_000);
});
