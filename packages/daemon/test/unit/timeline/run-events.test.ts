import { existsSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { RunEvents } from '../../../src/timeline/run-events.ts';
import { messagesOf, newDirectory, openStore } from './stores.ts';

const run = { boot: 'a', version: '0.5.0', config: 'c' };

it.each([
  ['stop', {}, /was stopped/, /^raftwalld 0.5.0 started on fw1, .* after a clean stop\.$/, false],
  ['stop', { boot: 'b' }, /was stopped/, /^fw1 booted.* after a clean stop\.$/, false],
  ['stop', { config: 'd' }, /was stopped/, /configuration has changed/, false],
  ['stop', { version: '0.6.0' }, /was stopped/, /version before was 0.5.0/, false],
  ['failure', {}, /failed on fw1: EIO/, /started on fw1\.$/, true],
  ['kill', {}, /was killed or crashed on fw1, at an unknown time/, /started on fw1\.$/, true],
  ['kill', { boot: 'b' }, /fw1 lost power or crashed/, /^fw1 booted.*started\.$/, false],
  ['stop on a full disk', {}, /^$/, /started on fw1\.$/, false],
])('a start after a %s, with %o', async (end, change, stop, start, followsCrash) => {
  const directory = newDirectory();
  const store = await openStore(directory);
  const first = new RunEvents(store, directory);
  await first.start(run, 0);
  await expect.poll(() => existsSync(`${directory}/running`), { interval: 5 }).toBe(true);
  if (end === 'stop' || end === 'failure') first.noteStop('c', end === 'stop' ? null : 'EIO');
  if (end !== 'kill') await first.end();
  const second = new RunEvents(store, directory);
  await second.start({ ...run, ...change }, 0);
  await second.end();
  expect(store.ofKind('stop').at(-1)?.message ?? '').toMatch(stop);
  expect(store.ofKind('start').at(-1).message).toMatch(start);
  expect(second.followsCrash).toBe(followsCrash);
});

it('a crash is listed after the last event of its run, although the last sync is older', async () => {
  const directory = newDirectory();
  const store = await openStore(directory);
  store.add({ kind: 'start', message: 'started', atMs: Date.now() - 9_000 });
  store.add({ kind: 'delete', message: 'deleted', atMs: Date.now() - 5_000 });
  writeFileSync(`${directory}/running`, 'a\n');
  const runs = new RunEvents(store, directory);
  await runs.start(run, Date.now() - 7_000);
  await runs.end();
  expect(messagesOf(store).join()).toMatch(/^started,deleted,raftwalld was killed/);
});
