import { expect, it } from 'vitest';
import { ReplicatorCounters } from '../../src/base/metrics.ts';
import { harmCounters } from '../../src/health/facts/harm-counters.ts';
import { HarmWatch } from '../../src/health/facts/harm-watch.ts';
import { problem } from '../../src/health/registry/problems.ts';
import { decodeReport, encodeReport } from '../../src/health/report.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

async function calmCluster() {
  const scene = await watchedCluster();
  await scene.clock.advance(5_000);
  return scene;
}

it('every counter is classified as harm or not', () => {
  expect(Object.keys(harmCounters).sort()).toEqual(Object.keys(new ReplicatorCounters()).sort());
});

it.each(Object.entries(harmCounters).filter(([, harm]) => harm?.code))(
  'a rise of %s is a problem for a limited time',
  (name, { code, minutes = 1 }) => {
    const [watch, counters] = [new HarmWatch(), new ReplicatorCounters()];
    const codesAt = (nowMs: number) => watch.problems('fw1', counters, nowMs).map((it) => it.code);
    expect(codesAt(0)).toEqual([]);
    if (typeof counters[name] === 'number') counters[name] += 1;
    else counters[name].ENOMEM = 1;
    expect([0, minutes * 60_000 - 1, minutes * 60_000].map(codesAt)).toEqual([[code], [code], []]);
  },
);

it('a failover explains the late packets around it, but no earlier harm and no overrun', async () => {
  const { clock, fw1, fw2, fw3 } = await calmCluster();
  const { counters } = fw3.node;
  counters.relayDropped += 1;
  await clock.advance(6_000);
  counters.asymmetricLate += 1;
  await clock.advance(2_000);
  fw1.node.setVrrp('BACKUP');
  fw2.node.setVrrp('MASTER');
  await clock.advance(2_000);
  counters.asymmetricLate += 1;
  counters.overruns += 1;
  await clock.advance(6_000);
  expect(fw1.codes).toEqual(['events-lost', 'queue-overflow']);
});

it('a flow that ends while it is written is no harm', async () => {
  const { clock, fw3 } = await calmCluster();
  fw3.node.counters.kernelFailures['ENOENT'] = 3;
  await clock.advance(2_000);
  expect(fw3.codes).toEqual([]);
});

it('advice does not crowd harm out of a report', () => {
  const advice = Array.from({ length: 50 }, () =>
    problem('kernel-settings', 'fw2', 'x'.repeat(200)),
  );
  const harm = problem('events-lost', 'fw2', 'lost');
  const bytes = encodeReport(
    { notReadyReason: null, vrrp: {}, fenced: [], problems: [...advice, harm] },
    1,
  );
  expect(decodeReport('fw2', bytes)?.report.problems).toContainEqual(harm);
});

it.each([
  ['one reload', 'not-held', 1, true, false],
  ['flushes that go on', 'not-held', 30, true, true],
  ['no reload', 'not-held', 1, false, true],
  ['one reload', 'deadline', 1, true, true],
])(
  'flows that are unprotected at %s, for the reason %s',
  (_, reason, seconds, isRepaired, isReported) => {
    const [watch, counters] = [new HarmWatch(), new ReplicatorCounters()];
    const seen = [];
    for (let second = 0; second < 40; second += 1) {
      if (second < seconds) counters.syncUnprotected[reason] += 1;
      seen.push(...watch.problems('fw1', counters, 1_000 * second));
      if (second < seconds && isRepaired) watch.observeRepairs(second + 1, 1_000 * second + 500);
    }
    expect(seen.length > 0).toBe(isReported);
  },
);

it('every member gives the remedy for the reason why flows were unprotected', async () => {
  const { clock, fw1, fw3 } = await calmCluster();
  fw1.node.counters.syncUnprotected['not-held'] += 1;
  await clock.advance(2_000);
  for (const { health } of [fw1, fw3])
    expect(health.problems[0].remedy).toMatch(/^If the reason is not-held, [^.]+\.$/);
});
