import { problem } from '@raftwall/replicator';
import { expect, it } from 'vitest';
import { ProblemEvents } from '../../../src/timeline/problem-events.ts';
import { messagesOf, openStore } from './stores.ts';

const cause = problem('member-one-way', 'fw2', 'fw2 does not connect to this node.');
const effect = problem('no-standby', null, 'No standby.');
const both = [cause, { ...effect, consequenceOf: 0 }];

/** @param steps the problems, by time */
async function storeAfter(steps: object) {
  const store = await openStore();
  const events = new ProblemEvents(store);
  for (const [ms, problems] of Object.entries(steps)) events.check(problems, problems, Number(ms));
  return store;
}

it('records a cause with its duration, and not the effect around it', async () => {
  const store = await storeAfter({ 0: [effect], 500: both, 5000: both, 5500: [effect], 9000: [] });
  expect(store.recent()).toMatchObject([
    { node: 'fw2', message: 'fw2 does not connect to fw1.', details: { resolvedAfterMs: 5_000 } },
  ]);
});

it('records an effect that stays, and a problem that is over at once', async () => {
  expect(messagesOf(await storeAfter({ 0: both, 500: [effect], 11000: [effect] }))).toHaveLength(2);
});

it('a restart leaves no problem open, and calls none resolved', async () => {
  const store = await storeAfter({ 0: both, 2000: both });
  new ProblemEvents(store).abandon(0);
  expect(store.recent()[0].lastedMs).toBe(0);
  expect(store.recent()[0].details).toEqual({ problem: 'member-one-way' });
});
