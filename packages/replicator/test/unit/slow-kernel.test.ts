import { describe, expect, it } from 'vitest';
import { site } from '../support/copying-site.ts';
import { flowOf, Status } from '../support/flows.ts';
import { pair } from '../support/linked-loops.ts';

const answered = Status.seenReply | Status.confirmed;
const query = (at: number) => flowOf({ protocol: 17, status: answered, sport: 1_000 + at });

/** Each message takes so long from now on. */
function slowDown({ kernel }, clock, messageMs: number): void {
  const execute = kernel.execute.bind(kernel);
  kernel.execute = async (batch) => {
    const delayMs = messageMs * batch.count;
    const errnos = await execute(batch);
    await new Promise((resolve) => clock.setTimer(delayMs, resolve));
    return errnos;
  };
}

async function busy(start, flows: number) {
  const parts = await start();
  slowDown(parts.fw2, parts.clock, 1);
  for (let at = 0; at < flows; at += 1) parts.fw1.kernel.born(query(at));
  return parts;
}

describe('a standby whose kernel takes 1,000 entries a second', () => {
  it.each([
    ['TCP', flowOf({ sport: 2 })],
    ['UDP', query(-1)],
  ])('writes a new %s flow before its backlog, and the backlog after it', async (_, flow) => {
    const { clock, fw1, fw2 } = await busy(pair, 3_000);
    await clock.advance(500);
    fw1.kernel.born(flow);
    await clock.advance(200);
    expect(fw2.kernel.has(flow)).toBe(true);
    expect(fw2.kernel.count()).toBeLessThan(1_000);
    await clock.advance(3_000);
    expect(fw2.kernel.count()).toBe(fw1.kernel.count());
  });

  it('writes a new TCP connection before the UDP flows that arrive with it', async () => {
    const { clock, fw1, fw2 } = await busy(pair, 2_000);
    fw1.kernel.born(flowOf({ sport: 2 }));
    await clock.advance(300);
    expect(fw2.kernel.has(flowOf({ sport: 2 }))).toBe(true);
  });

  it('answers for a held reply only when it has the flow, also if that was in the backlog', async () => {
    const { clock, fw1, fw2 } = await pair('sync');
    slowDown(fw2, clock, 0.7);
    const flows = Array.from({ length: 200 }, (_, at) => flowOf({ sport: 1_000 + at, state: 2 }));
    const ids = flows.map((flow) => fw1.kernel.holdReply(flow));
    await clock.advance(180);
    expect(fw1.kernel.released).toEqual(ids);
    expect(fw2.kernel.count()).toBe(flows.length);
  });

  it('V2 is not ready while it is seconds behind, and is ready again when it has caught up', async () => {
    const { clock, fw1, fw2, fw3 } = await busy(site, 8_000);
    await clock.advance(2_500);
    expect(fw2.trackFile).toBe(1);
    await clock.advance(2_000);
    for (let ms = 0; fw2.kernel.count() < fw1.kernel.count(); ms += 250) {
      expect(ms).toBeLessThan(10_000);
      expect([fw1.trackFile, fw2.trackFile, fw3.trackFile]).toEqual([1, 0, 1]);
      expect(fw2.replicator.first.notReadyReason).toMatch(/behind|caught up to|waiting for/);
      await clock.advance(250);
    }
    await clock.advance(2_000);
    expect(fw2.trackFile).toBe(1);
  });

  it('V2 does not become ready again while new flows keep it seconds behind', {
    tags: ['long'],
  }, async () => {
    const { clock, fw1, fw2 } = await busy(site, 4_000);
    let flows = 4_000;
    const loadUntil = async (trackFile: number): Promise<void> => {
      for (let ms = 0; fw2.trackFile !== trackFile; ms += 100) {
        expect(ms).toBeLessThan(30_000);
        for (let at = 0; at < 70; at += 1) fw1.kernel.born(query(flows++));
        await clock.advance(100);
      }
    };
    await loadUntil(0);
    await loadUntil(1);
    expect(fw1.kernel.count() - fw2.kernel.count()).toBeLessThan(500);
  });

  it('V2 stays ready through a short backlog', async () => {
    const { clock, fw2 } = await busy(site, 2_000);
    for (let ms = 0; ms < 5_000; ms += 100) {
      await clock.advance(100);
      expect(fw2.trackFile).toBe(1);
    }
  });
});

it('V2 the many findings of a resync delay neither a delete nor readiness', async () => {
  const { clock, fw1, fw2 } = await site();
  await clock.advance(1_000);
  const other = flowOf({ sport: 2 });
  fw1.kernel.born(other);
  await clock.advance(3_000);
  slowDown(fw2, clock, 0.2);
  const { applier } = fw2.replicator.first;
  for (let at = 0; at < 40_000; at += 1) applier.note('movedAway', fw2.table.find(other));
  await clock.advance(100);
  fw1.kernel.deletedBy(77, flowOf({ sport: 1 }));
  await clock.advance(2_500);
  expect(fw2.kernel.has(flowOf({ sport: 1 }))).toBe(false);
  expect(applier.queued).toBeGreaterThan(20_000);
  for (let ms = 0; ms < 7_000; ms += 100) {
    await clock.advance(100);
    expect(fw2.trackFile).toBe(1);
  }
  expect(applier.queued).toBe(0);
});
