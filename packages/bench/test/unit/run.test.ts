import { describe, expect, it } from 'vitest';
import type { Benchmark, Sample, Side } from '../../src/benchmark.ts';
import { large } from '../../src/benchmarks/large.ts';
import { rate as highest } from '../../src/benchmarks/rate.ts';
import { parseWrk } from '../../src/lab/wrk.ts';
import { arrivals } from '../../src/load/packet-plan.ts';
import { RateSearch, type RateStep } from '../../src/load/rate-search.ts';
import { parseOptions } from '../../src/options.ts';
import { ratiosToRelease } from '../../src/report/ratios.ts';
import { runInTurns } from '../../src/run.ts';

describe('options', () => {
  it('record only the default method', () => {
    expect(parseOptions(highest, []).isRecorded).toBe(true);
    expect(parseOptions(highest, ['--runs=1']).isRecorded).toBe(false);
    expect(parseOptions(highest, ['--runs=3', '--record']).isRecorded).toBe(true);
  });

  it('choose cases, and an optional side only by name', () => {
    expect(parseOptions(large, [])).toMatchObject({ sides: ['raftwall'], cases: large.cases });
    expect(parseOptions(large, ['--side=release', '--case=join'])).toMatchObject({
      sides: ['release'],
      cases: ['join'],
    });
  });

  it('name a side that the benchmark lacks', () => {
    expect(() => parseOptions(large, ['--side=cache'])).toThrow(
      'large has no side "cache". It has: raftwall, release.',
    );
  });

  it.each(['--runs=0', '--rate=x', '--side=sync', '--case=pair', '--flows=1', '--record --rate=1'])(
    'refuse %s',
    (text) => {
      expect(() => parseOptions(highest, text.split(' '))).toThrow();
    },
  );
});

it('sides take turns, unless one call returns all runs', async () => {
  const order: Side[] = [];
  const measure = async (side: Side): Promise<Sample | Sample[]> => {
    order.push(side);
    return side === 'cache' ? [{}, {}] : {};
  };
  await runInTurns({ ...highest, measure }, parseOptions(highest, ['--runs=2']));
  expect(order.join(' ')).toBe('raftwall conntrackd cache conntrackd raftwall');
});

it('runs have the rate that was found, unless one is given', async () => {
  const benchmark: Benchmark = {
    ...highest,
    sides: ['cache'],
    findRate: async () => ({ rate: 7, figures: { cache: { keptUp: 5 } } }),
    measure: async (_, { rate }) => ({ rate: rate! }),
  };
  const run = (...args: string[]) => runInTurns(benchmark, parseOptions(benchmark, args));
  expect(await run('--runs=2')).toEqual({ cache: [{ rate: 7, keptUp: 5 }, { rate: 7 }] });
  expect(await run('--runs=1', '--rate=3')).toEqual({ cache: [{ rate: 3 }] });
});

describe('the search for the highest rate', () => {
  function bestOf(step: (offer: number) => RateStep): number {
    const search = new RateSearch(30_000);
    while (!search.isDone) search.add(step(search.offer));
    return search.best;
  }

  it.each([15_000, 50_000])('finds a limit of %i', (limit) => {
    expect(bestOf((offer) => ({ reached: Math.min(offer, limit), missing: 0 }))).toBe(limit);
    const lossy = bestOf((offer) => ({ reached: offer, missing: Math.max(0, offer - limit) }));
    expect(lossy).toBeLessThanOrEqual(limit);
    expect(lossy).toBeGreaterThan(0.85 * limit);
  });
});

it("reads wrk's report", () => {
  const text = `  800 requests in 4.00s, 1MB read
  Socket errors: connect 1, read 0, write 0, timeout 2
Requests/sec:    200.00`;
  expect(parseWrk(text)).toEqual({ perSecond: 200, requests: 800, errors: 3 });
  expect(() => parseWrk('')).toThrow('no request');
});

it('the ratio to the release is the median over the pairs', () => {
  const [raftwall, release] = [
    [1, 8, 3],
    [2, 10, 30],
  ].map((all) => all.map((us) => ({ us })));
  expect(ratiosToRelease({ raftwall, release })).toEqual([['us', 0.5]]);
  expect(ratiosToRelease({ raftwall })).toEqual([]);
});

it('random arrivals have their rate, and 1 / e of their gaps exceed the mean', () => {
  const timesMs = arrivals(1_000, 50);
  const long = timesMs.filter((it, at) => it - timesMs[at - 1] > 1);
  expect(timesMs.length / 50_000).toBeCloseTo(1, 1);
  expect(long.length / timesMs.length).toBeCloseTo(1 / Math.E, 1);
});
