import { expect, it } from 'vitest';
import { Reason } from '../../src/replication/data-thread/data-loop.ts';
import { FreezeWatch } from '../../src/replication/data-thread/freeze-watch.ts';
import { eventsPerReceipt } from '../../src/replication/data-thread/messages/channel.ts';
import {
  RecordReader,
  RecordWriter,
} from '../../src/replication/data-thread/messages/record-list.ts';
import { GenerationClock } from '../../src/replication/data-thread/records/generation-clock.ts';
import { packFlows } from '../../src/replication/flows/packed-flows.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf, Status } from '../support/flows.ts';
import { pair } from '../support/linked-loops.ts';
import { ManualClock } from '../support/manual-clock.ts';

const synAck = flowOf({ state: 2, status: Status.confirmed | Status.seenReply });

it('a held reply passes, and its flow is in the other kernel, while both nodes hang', async () => {
  const { clock, fw1, fw2 } = await pair('sync');
  const id = fw1.kernel.holdReply(synAck);
  await clock.advance(0);
  expect([fw1.kernel.released, fw2.kernel.log]).toEqual([[id], ['create 40000']]);
});

it("an uncommitted close does not hide the tuple's next connection, which a later epoch logs", async () => {
  const { clock, fw1, fw2 } = await pair();
  fw1.loop.onMessage({ kind: 'settings', settings: { ...fw1.settings, commitsRarely: true } });
  for (const { kernel } of [fw1, fw2]) kernel.unobserved(flowOf());
  fw1.kernel.changed(flowOf({ state: 7 }));
  await clock.advance(150);
  expect(fw2.kernel.get(flowOf()).tcpState).toBe(7);
  const groups = [{ mode: 'standby', epoch: 2, active: 'fw1' }];
  fw2.loop.onMessage({ kind: 'settings', settings: { ...fw2.settings, peers: [], groups } });
  const [operations, generations] = [packFlows([flowOf()]), new Uint8Array(8)];
  fw2.loop.onMessage({ kind: 'commit', index: 1, operations, generations });
  const rows = new RecordWriter();
  rows.add(flowOf(), Reason.changed);
  fw2.loop.onMessage({ kind: 'write', id: 2, records: rows.take(), outageSeconds: null });
  await clock.advance(1);
  expect(fw2.kernel.get(flowOf()).tcpState).toBe(3);
});

it('a MASTER refuses a connection that it has seen close, also after its record is gone', async () => {
  const { clock, fw1, fw2 } = await pair();
  const groups = [{ ...fw1.settings.groups[0], isOnlyForwarder: true }];
  fw1.loop.onMessage({ kind: 'settings', settings: { ...fw1.settings, groups } });
  fw2.loop.onMessage({ kind: 'settings', settings: { ...fw2.settings, peers: [] } });
  fw2.kernel.born(flowOf());
  fw1.kernel.unobserved(flowOf());
  await clock.advance(100);
  fw1.kernel.changed(flowOf({ state: 7 }));
  fw1.kernel.died(flowOf({ state: 7 }));
  await clock.advance(11_000);
  fw2.loop.onMessage({ kind: 'settings', settings: fw2.settings });
  await clock.advance(500);
  expect(fw1.kernel.has(flowOf())).toBe(false);
  fw2.kernel.born(flowOf());
  await clock.advance(10);
  expect(fw1.kernel.has(flowOf())).toBe(true);
});

it('a steering owner keeps a connection closed, and reports the close again, when the active node has missed it', async () => {
  const { clock, fw1, fw2 } = await pair();
  const groups = [{ ...fw2.settings.groups[0], forwards: true }];
  const settings = { ...fw2.settings, isSteered: true, groups };
  for (const { kernel } of [fw1, fw2]) kernel.unobserved(flowOf());
  fw2.loop.onMessage({ kind: 'settings', settings: { ...settings, peers: [] } });
  fw2.kernel.changed(flowOf({ state: 7 }));
  await clock.advance(11_000);
  fw2.loop.onMessage({ kind: 'settings', settings });
  const generations = new GenerationClock(clock);
  generations.memberNumber = settings.number;
  const rows = new RecordWriter();
  rows.add(flowOf(), Reason.missing, generations.next());
  fw2.loop.onMessage({ kind: 'write', id: 2, records: rows.take(), outageSeconds: null });
  await clock.advance(500);
  expect([fw1, fw2].map(({ kernel }) => kernel.get(flowOf()).tcpState)).toEqual([7, 7]);
});

it('events for a node that hangs are limited, and their loss is an overrun', async () => {
  const { clock, fw1, fw2 } = await pair();
  const overruns = () =>
    fw1.posted.filter(({ kind }) => kind === 'overrun').map(({ times }) => times);
  for (let sport = 1; sport <= 600; sport += 1) fw1.kernel.born(flowOf({ sport, helper: 'ftp' }));
  await clock.advance(1);
  expect(fw1.posted.filter(({ kind }) => kind === 'events')).toHaveLength(512);
  expect([overruns(), fw2.kernel.count()]).toEqual([[1], 600]);
  for (let read = 0; read < 512; read += eventsPerReceipt) fw1.loop.onMessage({ kind: 'receipt' });
  expect(overruns()).toEqual([1, 0]);
});

it('the record of a handshake does not recreate the established entry of a restarted node', async () => {
  const { clock, fw1, fw2 } = await pair();
  fw1.kernel.unobserved(flowOf());
  fw2.kernel.born(synAck);
  await clock.advance(1);
  expect(fw1.kernel.log).not.toContain('delete 40000');
  expect([fw1, fw2].map(({ kernel }) => kernel.get(synAck).tcpState)).toEqual([3, 3]);
});

it('a copy that the log never got is given up when the next connection of its tuple is over', async () => {
  const { clock, fw1, fw2 } = await pair();
  const closed = flowOf({ state: 7 });
  fw1.kernel.born(synAck);
  await clock.advance(1);
  fw1.kernel.died(closed);
  fw1.kernel.born(closed);
  await clock.advance(1);
  fw1.kernel.died(closed);
  for (const { loop, settings } of [fw1, fw2]) {
    const groups = settings.groups.map((it) => ({ ...it, epoch: 2 }));
    loop.onMessage({ kind: 'settings', settings: { ...settings, groups } });
  }
  await clock.advance(500);
  const records = new RecordWriter();
  records.add(synAck);
  fw2.loop.onMessage({ kind: 'lookup', id: 2, by: 'original', records: records.take() });
  await clock.advance(0);
  const entry = new RecordReader().reset(fw2.posted.findLast(({ id }) => id === 2).result);
  // An entry that is ahead of the log keeps committed flows from its NAT port.
  expect({ isFound: entry.next(), isAhead: entry.value }).toEqual({ isFound: true, isAhead: 0 });
});

it('a message that is cut short or damaged anywhere does not stop the data thread', async () => {
  const { clock, fw1, fw2 } = await pair();
  fw1.kernel.born(flowOf({ mark: 1, helper: 'ftp' }));
  const bytes = fw1.sent.at(-1);
  for (let at = 0; at < bytes.length; at += 1) {
    fw2.loop.onPeerMessage('fw1', bytes.subarray(0, at));
    fw2.loop.onPeerMessage(
      'fw1',
      bytes.map((byte, place) => (place === at ? ~byte : byte)),
    );
  }
  fw1.kernel.born(flowOf({ sport: 7 }));
  await clock.advance(1);
  expect(fw2.kernel.has(flowOf({ sport: 7 }))).toBe(true);
});

it('a former MASTER is not ready while its own flow keeps a committed one from its NAT port', async () => {
  const cluster = await activeCluster();
  const [fw1, fw2] = cluster.nodes;
  const [own, committed] = [1, 2].map((sport) =>
    flowOf({ sport, natTo: '192.168.1.100', natPort: 9 }),
  );
  cluster.takesDirect = true;
  fw1.connected = false;
  cluster.elect('fw2');
  fw2.setVrrp('MASTER');
  await cluster.clock.advance(10_000);
  fw1.kernel.born(own);
  fw2.kernel.born(committed);
  await cluster.clock.advance(10);
  fw1.setVrrp('BACKUP');
  fw1.connected = true;
  fw1.catchUp();
  for (let ms = 0; ms < 5_000 && !fw1.replicator.first.isReady; ms += 10)
    await cluster.clock.advance(10);
  expect([fw1.replicator.first.isReady, fw1.kernel.has(committed)]).toEqual([true, true]);
});

it("a held SYN-ACK that meets the earlier connection's closed entry opens it in both kernels", async () => {
  const { clock, fw1, fw2 } = await pair('sync');
  const id = fw1.kernel.holdReply(flowOf({ state: 7 }));
  await clock.advance(0);
  expect(fw1.kernel.released).toEqual([id]);
  expect([fw1, fw2].map(({ kernel }) => kernel.get(synAck)?.tcpState)).toEqual([2, 2]);
});

it('a node that has restarted, and has reached no member, gives out later generations than before', () => {
  const clock = new ManualClock();
  const first = new GenerationClock(clock, clock.nowMs());
  clock.freeze(60_000);
  const before = first.next();
  clock.freeze(100);
  expect(new GenerationClock(clock, clock.nowMs()).next()).toBeGreaterThan(before);
  for (const wallClockMs of [-1e12, 8e15]) {
    const generation = new GenerationClock(clock, wallClockMs).next();
    expect([generation > 0, Number.isSafeInteger(generation)]).toEqual([true, true]);
  }
});

it('a connection from a freeze is later than one that opened just before the freeze', async () => {
  const clock = new ManualClock();
  const generations = new GenerationClock(clock);
  const late = new FreezeWatch(clock, () => {});
  await clock.advance(400);
  const earlier = generations.next(0, late.eventAgeMs(clock.nowMs()));
  clock.freeze(2_000);
  const frozen = generations.next(0, late.eventAgeMs(clock.nowMs()));
  expect(frozen).toBeGreaterThan(earlier);
  expect(generations.ageMs(frozen)).toBeGreaterThan(1_990);
});
