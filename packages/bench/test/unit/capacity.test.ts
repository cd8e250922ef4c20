import { describe, expect, it } from 'vitest';
import { parseThrottledMs, quotaFiles } from '../../src/lab/cpu-quota.ts';
import {
  type Capacity,
  findCapacity,
  type MeasuredStep,
  resolution,
  type Verdict,
  verdictOf,
} from '../../src/load/capacity-search.ts';
import { LongConnections } from '../../src/load/long-connections.ts';
import { cacheDelaysMs, kernelDelaysMs } from '../../src/load/session-delays.ts';

/** 1,000 sessions, of which so many never arrive. */
function stepWith(missing: number, changes: Partial<MeasuredStep> = {}): MeasuredStep {
  const delaysMs = Array.from({ length: 1_000 }, (_, at) => (at < missing ? Infinity : 200));
  const load = { seconds: 2, opened: 4_000, closed: 4_000, lateMs: 0 };
  return { ...load, delaysMs, throttledMs: [0, 50], ...changes };
}

async function search(
  first: number,
  limitOf: (rate: number) => Verdict['limit'],
): Promise<Capacity & { offers: number[] }> {
  const offers: number[] = [];
  const found = await findCapacity(first, 2, async (rate) => {
    offers.push(rate);
    return { limit: limitOf(rate), rate, p50Ms: 0, p99Ms: 0, maxMs: 0 };
  });
  return { ...found, offers };
}

describe('the verdict of a step', () => {
  it('holds if 99 % of the sessions arrive within 200 ms', () => {
    expect(verdictOf(stepWith(10))).toMatchObject({ limit: null, p99Ms: 200, maxMs: Infinity });
    expect(verdictOf(stepWith(11)).limit).toBe('daemon');
    expect(verdictOf(stepWith(0, { delaysMs: [201] })).limit).toBe('daemon');
  });

  it('does not count a rate that the source has not reached', () => {
    expect(verdictOf(stepWith(0, { lateMs: 40 })).limit).toBeNull();
    expect(verdictOf(stepWith(0, { lateMs: 41 })).limit).toBe('machine');
  });

  it('does not blame a daemon that had quota left', () => {
    expect(verdictOf(stepWith(11, { throttledMs: [0, 0] })).limit).toBe('machine');
  });

  it('has a lower rate if fewer connections closed than opened', () => {
    expect(verdictOf(stepWith(0, { closed: 2_000 })).rate).toBe(1_500);
  });
});

describe('the search for the capacity', () => {
  it.each([300, 999, 1_000, 4_500, 30_000])('finds %i from below or above', async (capacity) => {
    const { rate, limit, offers } = await search(1_000, (it) => (it > capacity ? 'daemon' : null));
    expect(rate).toBeLessThanOrEqual(capacity);
    expect(rate * resolution).toBeGreaterThanOrEqual(capacity);
    expect(limit).toBe('daemon');
    expect(offers.length).toBeLessThanOrEqual(9);
  });

  it('gives 0 if no step holds', async () => {
    expect(await search(1_000, () => 'daemon')).toMatchObject({
      rate: 0,
      offers: [1_000, 500, 250],
    });
  });

  it('names the limit of the lowest step that failed', async () => {
    const withDaemonUpTo = (capacity: number): Promise<Capacity> =>
      search(1_000, (it) => (it > 3_000 ? 'machine' : it > capacity ? 'daemon' : null));
    expect((await withDaemonUpTo(2_100)).limit).toBe('daemon');
    expect((await withDaemonUpTo(9_000)).limit).toBe('machine');
  });
});

describe("the sessions' delays", () => {
  const sessions = [
    { flow: 7, place: 2, synMs: 10, synAckMs: 30 },
    { flow: 8, place: 5, synMs: 20, synAckMs: 40 },
  ];

  it("end at a session's first event in the kernel", () => {
    const events = [33, 90].map((atMs) => ({ number: 7, atMs }));
    expect(kernelDelaysMs(sessions, events)).toEqual([3, Infinity]);
  });

  it('end when the cache has created all connections up to the session', () => {
    const polls = [1, 2, 4].map((number) => ({ number, atMs: 11 * number }));
    expect(cacheDelaysMs(sessions, polls)).toEqual([12, Infinity]);
  });
});

describe('long connections', () => {
  it('close once, in the step in which their lives end, in the order of the times', () => {
    const lifetimesMs = [3_500, 1_000, 2_000];
    const open = new LongConnections(() => lifetimesMs.shift()!);
    const none = { flows: [], timesMs: [] };
    const opening = { flows: [0, 1, 2], timesMs: [0, 100, 200] };
    expect(open.advance(opening, 2_000)).toEqual({ flows: [1], timesMs: [1_100] });
    expect(open.advance(none, 2_000)).toEqual({ flows: [2, 0], timesMs: [200, 1_500] });
    expect(open.advance(none, 2_000)).toEqual(none);
  });
});

describe('the CPU quota', () => {
  it('is the same with both versions of cgroups', () => {
    expect(quotaFiles(1, 1 / 3)).toMatchObject({
      'cpu.cfs_quota_us': '33333',
      'cpu.cfs_period_us': '100000',
    });
    expect(quotaFiles(2, 1 / 3)).toMatchObject({ 'cpu.max': '33333 100000' });
    expect(parseThrottledMs('nr_throttled 2\nthrottled_time 5000000\n')).toBe(5);
    expect(parseThrottledMs('usage_usec 9\nnr_throttled 2\nthrottled_usec 5000\n')).toBe(5);
  });
});
