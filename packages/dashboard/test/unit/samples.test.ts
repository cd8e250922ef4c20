import { NodeRegistry } from '@raftwall/admin-api';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sampleStatus } from '../../../admin-api/test/fixtures/fake-node.ts';
import { quantileBetween, Scrape } from '../../src/page/raft/metrics-text.ts';
import { SampleWindow, sampleOf } from '../../src/page/raft/samples.ts';

const text = (events: number, le: readonly [number, number, number]) => `# HELP x y
# TYPE raftwall_capture_events_total counter
raftwall_capture_events_total{kind="new"} ${events}
raftwall_capture_events_total{kind="a \\"} b"} 5
raftwall_raft_proposal_seconds_bucket{le="0.001"} ${le[0]}
raftwall_raft_proposal_seconds_bucket{le="0.01"} ${le[1]}
raftwall_raft_proposal_seconds_bucket{le="+Inf"} ${le[2]}
raftwall_raft_proposal_seconds_count ${le[2]}
`;

describe('a scrape', () => {
  it('sums over labels, whatever stands in them, and knows what is not there', () => {
    const scrape = new Scrape(text(10, [1, 2, 3]));
    expect(scrape.sum('raftwall_capture_events_total')).toBe(15);
    expect(scrape.sum('raftwall_capture_events')).toBeNull();
    expect(scrape.buckets('raftwall_raft_proposal_seconds')).toEqual([
      { upTo: 0.001, count: 1 },
      { upTo: 0.01, count: 2 },
      { upTo: Number.POSITIVE_INFINITY, count: 3 },
    ]);
    expect(scrape.buckets('none')).toEqual([]);
  });

  it('reads what the daemon writes', async () => {
    const { registry } = new NodeRegistry();
    const seconds = registry.getSingleMetric('raftwall_raft_proposal_seconds');
    if (!(seconds instanceof Object && 'observe' in seconds)) throw new Error('no histogram');
    const look = async (atMs: number) => ({ atMs, scrape: new Scrape(await registry.metrics()) });
    const before = await look(1000);
    (seconds as { observe(value: number): void }).observe(0.003);
    const sample = sampleOf(sampleStatus(), await look(2000), before);
    expect(sample.latencyMsP50).toBeGreaterThan(1);
    expect(sample.latencyMsP50).toBeLessThan(10);
  });
});

describe('a quantile between two scrapes', () => {
  const buckets = (...counts: readonly number[]) =>
    counts.map((count, at) => ({ upTo: [1, 2, 4, Number.POSITIVE_INFINITY][at] ?? 0, count }));

  it('is of what came between, interpolated', () => {
    expect(quantileBetween(buckets(9, 9, 9, 9), buckets(9, 19, 19, 19), 0.5)).toBe(1.5);
    expect(quantileBetween([], buckets(0, 0, 10, 10), 0.5)).toBe(3);
  });

  it('is nothing when nothing came, and the last bound for what lies beyond', () => {
    expect(quantileBetween(buckets(1, 2, 3, 4), buckets(1, 2, 3, 4), 0.5)).toBeNull();
    expect(quantileBetween([], [], 0.5)).toBeNull();
    expect(quantileBetween([], buckets(0, 0, 0, 5), 0.5)).toBe(4);
  });

  it('lies in the bucket of the true one', () => {
    const values = fc.array(fc.double({ min: 0, max: 4, noNaN: true }), { minLength: 1 });
    fc.assert(
      fc.property(values, fc.constantFrom(0.5, 0.9, 0.99), (observed, quantile) => {
        const sorted = [...observed].sort((a, b) => a - b);
        const truth = sorted[Math.ceil(quantile * sorted.length) - 1] ?? 0;
        const counts = [1, 2, 4].map((le) => sorted.filter((value) => value <= le).length);
        const found = quantileBetween([], buckets(...counts, sorted.length), quantile) ?? -1;
        const upper = truth <= 1 ? 1 : truth <= 2 ? 2 : 4;
        expect(found).toBeGreaterThanOrEqual(upper === 1 ? 0 : upper / 2);
        expect(found).toBeLessThanOrEqual(upper);
      }),
    );
  });
});

describe('a sample', () => {
  const look = (atMs: number, ...content: Parameters<typeof text>) => ({
    atMs,
    scrape: new Scrape(text(...content)),
  });

  it('has rates and quantiles between two looks', () => {
    const before = look(1000, 10, [0, 0, 0]);
    const sample = sampleOf(
      sampleStatus({ kernelIndex: 115 }),
      look(3000, 30, [0, 10, 10]),
      before,
    );
    expect(sample).toEqual({
      atSeconds: 3,
      eventsPerSecond: 10,
      latencyMsP50: expect.closeTo(5.5),
      latencyMsP99: expect.closeTo(9.91),
      flows: 2,
      lagEntries: 5,
    });
  });

  it('has none at first, nor when the daemon has begun anew', () => {
    const now = look(3000, 30, [0, 10, 10]);
    expect(sampleOf(sampleStatus(), now, null)).toMatchObject({
      eventsPerSecond: null,
      latencyMsP50: null,
    });
    const restarted = sampleOf(sampleStatus(), look(5000, 0, [0, 0, 0]), now);
    expect(restarted).toMatchObject({ eventsPerSecond: null, latencyMsP50: null });
  });

  it('leaves the window when it is old', () => {
    const window = new SampleWindow(2);
    expect(window.latest).toBeNull();
    for (const atMs of [1000, 2000, 3000]) {
      window.add(sampleOf(sampleStatus({ flows: atMs }), look(atMs, 0, [0, 0, 0]), null));
    }
    expect(window.column('flows')).toEqual([2000, 3000]);
    expect(window.latest?.atSeconds).toBe(3);
  });
});
