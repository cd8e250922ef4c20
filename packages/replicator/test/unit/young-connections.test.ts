import { expect, it } from 'vitest';
import { DataEvent, portIdFactor } from '../../src/replication/data-thread/messages/channel.ts';
import { RecordReader } from '../../src/replication/data-thread/messages/record-list.ts';
import { flowOf, Status } from '../support/flows.ts';
import { pair } from '../support/linked-loops.ts';

const [SYN_SENT, SYN_RECV, ESTABLISHED, FIN_WAIT, TIME_WAIT] = [1, 2, 3, 4, 7];
const syn = { kind: DataEvent.new, state: SYN_SENT, opens: false };
const opening = (state) => ({ kind: DataEvent.update, state, opens: true });

/** A connection has just been established on an active node that commits rarely. */
async function established(mode = 'async') {
  const { clock, fw1, fw2 } = await pair(mode);
  fw1.loop.onMessage({ kind: 'settings', settings: { ...fw1.settings, commitsRarely: true } });
  fw1.kernel.born(flowOf({ state: SYN_SENT, status: Status.confirmed }));
  fw1.kernel.changed(flowOf({ state: SYN_RECV, status: Status.confirmed | Status.seenReply }));
  fw1.kernel.changed(flowOf());
  await clock.advance(30);
  return { clock, fw1, fw2 };
}

function eventsOf({ posted }) {
  const events = [];
  for (const { records } of posted.filter(({ kind }) => kind === 'events')) {
    for (const reader = new RecordReader().reset(records); reader.next(); ) {
      const { tag, flow, value } = reader;
      events.push({ kind: tag % portIdFactor, state: flow.tcpState, opens: value > 0 });
    }
  }
  return events;
}

it('the main thread gets one record for all changes of a short connection', async () => {
  const { clock, fw1, fw2 } = await established();
  expect(fw2.kernel.get(flowOf()).tcpState).toBe(ESTABLISHED);
  for (const state of [FIN_WAIT, TIME_WAIT]) fw1.kernel.changed(flowOf({ state }));
  await clock.advance(300);
  expect(eventsOf(fw1)).toEqual([syn, opening(TIME_WAIT)]);
  expect(fw1.posted.reduce((sum, { counts }) => sum + (counts?.mergedEvents ?? 0), 0)).toBe(3);
});

it.each([
  ['a reader', ({ loop }) => loop.onMessage({ kind: 'catch-up', id: 2 })],
  ['a move', ({ loop }) => loop.onMessage({ kind: 'hurry' })],
  [
    'a change of the cluster',
    ({ loop, settings }) => loop.onMessage({ kind: 'settings', settings }),
  ],
  ['a delete', ({ kernel }) => kernel.died(flowOf())],
  ["the tuple's next handshake", ({ kernel }) => kernel.changed(flowOf({ state: SYN_RECV }))],
])('%s does not overtake a young connection', async (_, act) => {
  const { clock, fw1 } = await established();
  expect(eventsOf(fw1)).toEqual([syn]);
  act(fw1);
  await clock.advance(30);
  expect(eventsOf(fw1).slice(0, 2)).toEqual([syn, opening(ESTABLISHED)]);
});

it('a connection in the mode sync does not wait', async () => {
  const { fw1 } = await established('sync');
  expect(eventsOf(fw1)).toContainEqual(opening(SYN_RECV));
});

it('routine events reach the main thread a few times a second', async () => {
  const { clock, fw1 } = await established();
  fw1.posted.length = 0;
  for (let sport = 100; sport < 150; sport += 1) {
    fw1.kernel.born(flowOf({ sport, state: SYN_SENT, status: Status.confirmed }));
    await clock.advance(20);
  }
  expect(fw1.posted.length).toBeLessThanOrEqual(5);
  await clock.advance(220);
  expect(eventsOf(fw1).filter(({ kind }) => kind === DataEvent.new)).toHaveLength(50);
});

it.each([
  ["a program's delete", ({ kernel }) => kernel.deletedBy(77, flowOf({ timeoutSeconds: 0 }))],
  ['a delete with time left', ({ kernel }) => kernel.needsRestore(flowOf())],
])('%s is no routine event', async (_, act) => {
  const { clock, fw1 } = await established();
  // The first event after a silence never waits.
  fw1.kernel.born(flowOf({ sport: 100, state: SYN_SENT, status: Status.confirmed }));
  await clock.advance(1);
  act(fw1);
  await clock.advance(25);
  expect(eventsOf(fw1).at(-1).kind).toBe(DataEvent.destroy);
});
