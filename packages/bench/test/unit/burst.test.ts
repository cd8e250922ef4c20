import { describe, expect, it } from 'vitest';
import type { Sample, Side } from '../../src/benchmark.ts';
import { lossOf } from '../../src/load/burst-loss.ts';
import { FlowSet } from '../../src/load/flow-set.ts';
import { findOverload } from '../../src/load/overload-search.ts';
import { clientHostOf, clientPortOf, flowOf } from '../../src/load/packet-plan.ts';

function firstFlows(count: number, except = -1): FlowSet {
  const flows = new FlowSet();
  for (let flow = 0; flow < count; flow += 1) if (flow !== except) flows.add(flow);
  return flows;
}

it.each([0, 49_999, 50_000, 159_999])('finds flow %i by its client', (flow) => {
  expect(flowOf(clientHostOf(flow), clientPortOf(flow))).toBe(flow);
});

describe('the loss of a burst', () => {
  const load = { kind: 'session', perSecond: 100 } as const;
  const outcome = { load, elapsedMs: 2_021, opened: firstFlows(200) };

  it('has the highest count and the highest age of any standby', () => {
    const standbys = [firstFlows(190), firstFlows(200, 50)];
    expect(lossOf({ ...outcome, standbys })).toEqual({
      lost: 10,
      percent: 5,
      oldestMs: 1_500,
      skipped: 1,
      reached: 100,
    });
  });

  it('counts flows that never opened against the source', () => {
    const opened = firstFlows(100);
    expect(lossOf({ ...outcome, opened, standbys: [opened] })).toEqual({
      lost: 0,
      percent: 0,
      oldestMs: 0,
      skipped: 0,
      reached: 50,
    });
  });
});

describe('the search for an overload', () => {
  const limits: Partial<Record<Side, number>> = { raftwall: 22_000, release: 16_000 };

  async function step(side: Side, rate: number): Promise<Sample | null> {
    const share = Math.max(0.001, 1 - (limits[side] ?? rate) / rate);
    return rate > 60_000 ? null : { lostPercent: 100 * share, oldestQuery: 2_000 * share };
  }

  it("finds each side's limit, and the rate at which the first side loses a third", async () => {
    expect(await findOverload(['raftwall', 'release', 'cache'], step)).toEqual({
      rate: 40_000,
      figures: {
        raftwall: { keptUp: 20_000 },
        release: { keptUp: 15_000 },
        cache: { keptUp: 60_000 },
      },
    });
  });

  it('does not stop at a single bad run', async () => {
    const bad = [{ lostPercent: 50, oldestQuery: 1_000 }];
    const found = await findOverload(
      ['release'],
      async (side, rate) => bad.pop() ?? step(side, rate),
    );
    expect(found.rate).toBe(30_000);
  });

  it("ends at the source's limit, and fails without any rate", async () => {
    expect((await findOverload(['cache'], step)).rate).toBe(60_000);
    await expect(findOverload(['cache'], async () => null)).rejects.toThrow('lowest rate');
  });
});
