import { writeFileSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { RunEvents } from '../../../src/timeline/run-events.ts';
import { messagesOf, newDirectory, openStore } from './stores.ts';

const hourMs = 3_600_000;
const yearMs = 365 * 24 * hourMs;
const trueNow = Date.now.bind(Date);
let errorMs = 0;

beforeEach(() => {
  errorMs = 0;
  vi.spyOn(Date, 'now').mockImplementation(() => trueNow() + errorMs);
});
afterEach(() => void vi.restoreAllMocks());

/** In whole minutes. */
const ageOf = (store, id: string, kind = 'rules') =>
  Math.round((Date.now() - store.get(kind, id).atMs) / 60_000) || 0;

describe.each([yearMs, -yearMs])('a clock that is wrong by %i ms at the boot', (wrongMs) => {
  async function bootWrong() {
    const directory = newDirectory();
    const earlier = await openStore(directory, 'fw1', 'first');
    earlier.add({ kind: 'rules', id: 'old', message: 'old', atMs: Date.now() - hourMs });
    await earlier.close();
    errorMs = wrongMs;
    const store = await openStore(directory, 'fw1', 'second');
    store.add({ kind: 'rules', id: 'new', message: 'new', atMs: Date.now() - 1_000 });
    return { directory, store };
  }

  it('leaves every event in its place once it is set, also after the next boot', async () => {
    const { directory, store } = await bootWrong();
    errorMs = 0;
    store.checkClock();
    await store.flush();
    const next = await openStore(directory, 'fw1', 'third');
    expect(messagesOf(next)).toEqual(['old', 'new', expect.stringMatching(/365 days.*adjusted/)]);
    expect([ageOf(next, 'old'), ageOf(next, 'new')]).toEqual([60, 0]);
  });

  it('may be set while raftwalld is down', async () => {
    const { directory, store } = await bootWrong();
    await store.close();
    errorMs = 0;
    const next = await openStore(directory, 'fw1', 'second');
    expect([ageOf(next, 'old'), ageOf(next, 'new')]).toEqual([60, 0]);
  });

  it('does not return with a late event, or with a new version of one', async () => {
    const { store } = await bootWrong();
    const [atMs, first] = [Date.now(), store.get('rules', 'new')];
    errorMs = 0;
    store.add({ kind: 'rules', id: 'late', message: 'late', atMs });
    store.add({ ...first, message: 'changed' });
    expect([ageOf(store, 'late'), ageOf(store, 'new')]).toEqual([0, 0]);
  });

  it.each([
    [
      'a clean stop',
      /^raftwalld was stopped.*,fw1 booted.*, 10 min after a clean stop\.,The clock/,
    ],
    ['a power loss', /^fw1 lost power.*,fw1 booted.*started\.,The clock/],
  ])('misplaces neither %s nor the start', async (end, story) => {
    const directory = newDirectory();
    const earlier = await openStore(directory, 'fw1', 'first');
    const atMs = Date.now() - 600_000;
    if (end === 'a power loss') writeFileSync(`${directory}/running`, 'first\n');
    else
      earlier.add({
        kind: 'stop',
        message: 'raftwalld was stopped.',
        atMs,
        details: { clean: true, config: '' },
      });
    earlier.add({ kind: 'start', message: '', atMs: atMs - hourMs, details: { boot: 'first' } });
    await earlier.close();
    errorMs = wrongMs;
    const store = await openStore(directory, 'fw1', 'second');
    const runs = new RunEvents(store, directory);
    await runs.start({ boot: 'second', version: '1', config: '' }, atMs);
    await runs.end();
    errorMs = 0;
    store.checkClock();
    runs.check();
    expect(messagesOf(store).slice(1).join()).toMatch(story);
    expect(store.ofKind('stop')[0].atMs).toBe(atMs);
  });
});

it.each([yearMs, -yearMs, -hourMs])(
  'a jump by %i ms that is taken back leaves no error',
  async (ms) => {
    const store = await openStore();
    const { atMs } = store.add({ kind: 'rules', id: 'before', message: '' });
    errorMs = ms;
    store.checkClock();
    errorMs = 0;
    store.checkClock();
    expect(store.get('rules', 'before').atMs).toBe(atMs);
  },
);

it.each([
  ['the pause of a virtual machine', 8 * hourMs],
  ['the correction of a drift', -90_000],
])('%s moves no event', async (_, ms) => {
  const store = await openStore();
  const { atMs } = store.add({ kind: 'rules', id: 'before', message: '' });
  errorMs = ms;
  store.checkClock();
  expect(store.get('rules', 'before').atMs).toBe(atMs);
  expect(store.ofKind('settings')[0].message).toContain('have the old time');
});

it("a boot that has ended with a wrong clock gets its times from another member's copies", async () => {
  const directory = newDirectory();
  errorMs = yearMs;
  const wrong = await openStore(directory, 'fw1', 'first');
  const copy = wrong.copyFor(wrong.add({ kind: 'rules', id: 'a', message: 'a' }), -yearMs);
  await wrong.close();
  errorMs = 0;
  const [fw1, fw2] = [
    await openStore(directory, 'fw1', 'second'),
    await openStore(undefined, 'fw2'),
  ];
  fw2.keepCopy(copy);
  fw1.keepCopy(fw2.copyFor(fw2.copies()[0], 0));
  expect([ageOf(fw1, 'a'), fw1.copies()]).toEqual([0, []]);
});
