import { FlowRecord } from '@raftwall/flow-table';
import { expect, it } from 'vitest';
import { resyncDefaults } from '../../src/base/options.ts';
import { site } from '../support/copying-site.ts';
import { flowOf, Status } from '../support/flows.ts';

const stream = flowOf({ protocol: 17, timeoutSeconds: 120 });
const halfClosed = flowOf({ state: 4, timeoutSeconds: 120 });

/** Its 22 flows count as almost a million. */
async function largeSite() {
  const it = await site({ resync: { ...resyncDefaults, fullPauseMsPerEntry: 20_000 } });
  for (let sport = 2; sport <= 20; sport += 1) it.fw1.kernel.born(flowOf({ sport }));
  for (const flow of [stream, halfClosed]) it.fw1.kernel.born(flow);
  await it.clock.advance(35_000);
  const dumps = () => it.cluster.nodes.map(({ kernel }) => kernel.dumps);
  return { ...it, dumps, before: dumps() };
}

it('keeps streams and half-closed connections alive without dumping a large table', async () => {
  const { clock, fw2, dumps, before } = await largeSite();
  fw2.kernel.get(stream)!.timeoutSeconds = 200;
  await clock.advance(130_000);
  const row = new FlowRecord();
  for (const flow of [stream, halfClosed]) {
    fw2.table.read(fw2.table.find(flow), row);
    expect(row.timeoutSeconds).toBeGreaterThan(60);
  }
  expect(fw2.kernel.get(stream)!.timeoutSeconds).toBeGreaterThan(600);
  expect(dumps()).toEqual(before);
});

it('finds a stream that nobody answers', async () => {
  const { clock, fw1, fw2, dumps, before } = await largeSite();
  const syslog = flowOf({ protocol: 17, dport: 514, status: Status.confirmed, timeoutSeconds: 30 });
  fw1.kernel.born(syslog);
  await clock.advance(25_000);
  expect(fw2.kernel.has(syslog)).toBe(true);
  expect(dumps()).toEqual(before);
});

it('finds such a stream whose first event was lost', async () => {
  const { clock, fw1, fw2, dumps } = await largeSite();
  const syslog = flowOf({ protocol: 17, dport: 514, status: Status.confirmed, timeoutSeconds: 30 });
  fw1.kernel.unobserved(syslog);
  await fw1.replicator.resyncNow();
  const [before] = dumps();
  await clock.advance(15_000);
  expect(fw2.kernel.has(syslog)).toBe(true);
  expect(dumps()[0]).toBe(before);
});

it('finds such a stream in a flood', async () => {
  const { clock, fw1, fw2 } = await largeSite();
  const unanswered = { protocol: 17, status: Status.confirmed, timeoutSeconds: 30 };
  const { resync } = fw1.replicator.parts.firewall!.groups[0]!.parts;
  const flood = flowOf({ ...unanswered, dport: 9 });
  for (let count = 0; count < 70_000; count += 1) resync.noteNew(flood);
  const syslog = flowOf({ ...unanswered, dport: 514 });
  fw1.kernel.born(syslog);
  await clock.advance(25_000);
  expect(fw2.kernel.has(syslog)).toBe(true);
});

it('dumps often again once a flow has come without events', { tags: ['long'] }, async () => {
  const { clock, fw1, fw2 } = await largeSite();
  fw1.kernel.unobserved(flowOf({ sport: 98 }));
  for (let second = 0; second < 600 && !fw2.kernel.has(flowOf({ sport: 98 })); second += 1)
    await clock.advance(1_000);
  fw1.kernel.unobserved(flowOf({ sport: 99 }));
  await clock.advance(12_000);
  expect(fw2.kernel.has(flowOf({ sport: 99 }))).toBe(true);
});

it("renews a standby's old connection before it expires", async () => {
  const { clock, fw2 } = await largeSite();
  const entry = fw2.kernel.get(flowOf({ sport: 2 }))!;
  entry.timeoutSeconds = 310;
  await fw2.replicator.resyncNow();
  entry.timeoutSeconds = 200;
  await clock.advance(140_000);
  expect(entry.timeoutSeconds).toBe(432_000);
});

it('repairs a standby soon when a proof finds a difference', async () => {
  const { clock, fw1, fw2 } = await largeSite();
  fw1.replicator.parts.firewall!.proof.prover.start(() => {});
  fw2.kernel.vanished(flowOf({ sport: 2 }));
  await clock.advance(40_000);
  expect(fw2.kernel.has(flowOf({ sport: 2 }))).toBe(true);
});

/** A full resync is due every 21 s, and each node has just had one. */
async function idleSite(...others) {
  const it = await site({ resync: { ...resyncDefaults, fullPauseMsPerEntry: 1_000 } });
  for (let sport = 2; sport <= 21 - others.length; sport += 1)
    it.fw1.kernel.born(flowOf({ sport }));
  for (const flow of others) it.fw1.kernel.born(flow);
  await it.clock.advance(5_000);
  for (const { replicator } of it.cluster.nodes) await replicator.resyncNow();
  const dumps = () => it.cluster.nodes.map(({ kernel }) => kernel.dumps);
  return { ...it, dumps, before: dumps() };
}

it('rarely dumps a table in which nothing changes', async () => {
  const { clock, dumps, before } = await idleSite();
  await clock.advance(100_000);
  expect(dumps()).toEqual(before);
  await clock.advance(60_000);
  expect(dumps()).toEqual(before.map((it) => it + 1));
});

it('finds a difference in such a table at the usual time', async () => {
  const { clock, fw1, fw2, fw3 } = await idleSite();
  await clock.advance(35_000);
  fw3.kernel.vanished(flowOf({ sport: 2 }));
  await clock.advance(30_000);
  expect(fw3.kernel.has(flowOf({ sport: 2 }))).toBe(true);
  fw1.kernel.unobserved(flowOf({ sport: 99 }));
  await clock.advance(30_000);
  expect(fw2.kernel.has(flowOf({ sport: 99 }))).toBe(true);
});

it('keeps dumping it if a flow can change without an event', async () => {
  const { clock, dumps, before } = await idleSite(flowOf({ helper: 'sip', sport: 98 }));
  await clock.advance(100_000);
  expect(dumps()[0]).toBeGreaterThanOrEqual(before[0] + 3);
});
