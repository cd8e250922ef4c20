import { formats } from '@raftwall/replicator';
import { expect, it } from 'vitest';
import { ClusterTimeline } from '../../../src/timeline/cluster-timeline.ts';
import { FailoverEvents } from '../../../src/timeline/failover-events.ts';
import { standInId } from '../../../src/timeline/merge.ts';
import { linkedCalls } from '../../support/linked-calls.ts';
import { openStore } from './stores.ts';

const nowMs = Date.now();
const hourMs = 3_600_000;

/** @param others by id: the answer of a further member to every request; null if it is unreachable */
async function pair(offsetMs = 0, others: Record<string, string | null> = {}) {
  const stores = [await openStore(undefined, 'fw1'), await openStore(undefined, 'fw2')];
  const answering = Object.keys(others).filter((id) => others[id] !== null);
  const calls = linkedCalls(['fw1', 'fw2', ...answering]);
  const anyRequest = { name: '', request: formats.text, answer: formats.text };
  for (const [at, id] of answering.entries()) calls[2 + at].serve(anyRequest, () => others[id]);
  const [timeline] = stores.map(
    (store, at) =>
      new ClusterTimeline({
        store,
        members: () => ['fw1', 'fw2', ...Object.keys(others)],
        wallClockMs: () => nowMs + at * offsetMs,
        calls: calls[at],
      }),
  );
  const read = (query = {}) =>
    timeline.read({ sinceMs: 0, untilMs: Number.MAX_SAFE_INTEGER, limit: 100, ...query });
  const messages = async (query = {}) => (await read(query)).events.map((it) => it.message);
  return { fw1: stores[0], fw2: stores[1], read, messages };
}

it('orders and selects by the clock of the asked member', async () => {
  const { fw1, fw2, read, messages } = await pair(-hourMs);
  fw1.add({ kind: 'rules', message: 'a', atMs: nowMs - 30_000 });
  fw2.add({ kind: 'rules', message: 'b', atMs: nowMs - 20_000 - hourMs });
  fw1.add({ kind: 'rules', message: 'c', atMs: nowMs - 10_000 });
  expect(await messages()).toEqual(['a', 'b', 'c']);
  expect(await messages({ sinceMs: nowMs - 20_000, untilMs: nowMs - 20_000 })).toEqual(['b']);
  expect((await read()).warnings).toEqual([expect.stringMatching(/fw2 is 60 min behind/)]);
});

it('names the members that are silent, starting or not understood', async () => {
  const { read } = await pair(0, { fw3: null, fw4: '', fw5: '7' });
  expect((await read()).warnings).toEqual([
    'fw3 did not answer, so its latest events may be missing.',
    'fw4 did not answer, so its latest events may be missing.',
    'fw5 did not answer, so its latest events may be missing.',
  ]);
});

it('shows a failover once, also if it got into the log later', async () => {
  const { fw1, fw2, read } = await pair(hourMs);
  const move = { group: 'default', epoch: 2, from: 'fw1', to: 'fw2', atMs: nowMs + hourMs };
  const failover = {
    ...move,
    cause: 'node-lost',
    description: 'Lost.',
    durationMs: 386,
    outageMs: 25_100,
  };
  new FailoverEvents(fw2, false).check([{ ...failover, index: 0 }]);
  fw1.add({ kind: 'failover', id: standInId(9, 2), message: 'No cause.' });
  for (const store of [fw1, fw2])
    new FailoverEvents(store, false).check([{ ...failover, index: 9 }]);
  expect((await read()).events).toMatchObject([
    { atMs: nowMs, message: 'fw2 took the traffic from fw1. Lost. Outage: up to 26 s.' },
  ]);
});

it('joins the views of one problem, also across a restart, and keeps its return apart', async () => {
  const { fw1, fw2, messages } = await pair();
  const view = (second: number, lastedMs?: number, isResolved = true) => ({
    ...{ kind: 'problem', node: 'fw1', message: 'Dead.', atMs: nowMs + 1_000 * second, lastedMs },
    details: lastedMs && isResolved ? { resolvedAfterMs: lastedMs } : {},
  });
  fw1.add(view(0, 60_000));
  fw2.add(view(1, 10_000, false));
  fw2.add(view(40, 21_000));
  fw1.add(view(62));
  fw2.add(view(63));
  expect(await messages()).toEqual(['Dead. Resolved after 60 s.', 'Dead. Not resolved yet.']);
  expect(await messages({ sinceMs: nowMs + 30_000 })).toEqual(['Dead. Not resolved yet.']);
});

it('ends where the page of one member is full, so that the list has no hole', async () => {
  const { fw1, fw2, read, messages } = await pair();
  fw1.add({ kind: 'stop', message: 'old', atMs: nowMs - hourMs });
  for (let count = 0; count < 500; count += 1) {
    const kind = count % 2 ? 'rules' : 'delete';
    fw2.add({ kind, id: `${count}`, message: 'x'.repeat(550), atMs: nowMs - count });
  }
  const { events, truncated } = await read({ limit: 1_000 });
  expect([truncated, events[0].node]).toEqual([true, 'fw2']);
  const older = await messages({ limit: 1_000, untilMs: events[0].atMs - 1 });
  expect([older[0], older.length + events.length]).toEqual(['old', 501]);
});

it('a keepalived that stops in a shutdown is a problem only if it does not return', async () => {
  const { fw1, fw2, messages } = await pair();
  const stopped = {
    kind: 'problem',
    node: 'fw2',
    message: 'No keepalived.',
    details: { problem: 'keepalived-stopped' },
  };
  fw1.add({ ...stopped, atMs: nowMs });
  fw2.add({ kind: 'stop', message: 'Stopped.', atMs: nowMs + 300, details: { clean: true } });
  expect(await messages()).toEqual(['Stopped.']);
  fw2.add({ ...stopped, atMs: nowMs + 60_000 });
  expect(await messages()).toEqual(['Stopped.', 'No keepalived. Not resolved yet.']);
});
