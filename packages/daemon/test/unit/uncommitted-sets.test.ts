import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Operation, SetMerge, setId } from '@raftwall/replicator/sets';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ChangeStore, saveIntervalMs } from '../../src/sets/uncommitted/change-store.ts';
import { SavedSet } from '../../src/sets/uncommitted/saved-set.ts';
import { MirroredFile } from '../../src/storage/mirrored-file.ts';

const name = 'ipset s';
const id = setId(name, 'hash:ip');
const mark = { index: 1, run: 'run', sequence: 0 };
const hourMs = 3_600_000;
let directory: string;
let path: string;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['Date', 'performance'] });
  directory = mkdtempSync(join(tmpdir(), 'raftwall-changes-'));
  path = join(directory, 'uncommitted-sets');
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

function start() {
  const merge = new SetMerge();
  const warn = vi.fn();
  const replicas = [{ id, merge, isPolled: true }];
  const source = { node: 'fw1', replicas, mark, isStalled: true, warn };
  const store = new ChangeStore(path, source);
  store.restore(name, merge);
  const ban = (key) =>
    merge.note(
      key,
      { value: '', expiresMs: performance.now() + hourMs, timeoutMs: 0 },
      Operation.add,
    );
  const tick = (ms = saveIntervalMs) => {
    vi.advanceTimersByTime(ms);
    return store.check();
  };
  return { merge, source, store, warn, ban, tick };
}

const savedKeys = () => start().merge.changes.keys();
const savedLeftMs = (key) => start().merge.newest(key).expiresMs - performance.now();

it('the file exists only while changes cannot be committed', async () => {
  const { merge, source, ban, tick } = start();
  await tick();
  source.isStalled = false;
  ban('a');
  await tick(2_000);
  expect(existsSync(path)).toBe(false);
  source.isStalled = true;
  await tick();
  source.isStalled = false;
  await tick(2_000);
  expect(savedKeys()).toEqual(['a']);
  merge.take(1);
  merge.acknowledge();
  await tick();
  expect(existsSync(path)).toBe(false);
});

it('the outage counts against a timeout, but a step of the clock before it does not', async () => {
  const { ban, tick } = start();
  ban('a');
  await tick(0);
  vi.setSystemTime(Date.now() + 24 * hourMs);
  await tick(0);
  vi.setSystemTime(Date.now() + hourMs / 2);
  expect(savedLeftMs('a')).toBe(hourMs / 2);
  vi.setSystemTime(0);
  expect(savedLeftMs('a')).toBe(hourMs);
});

it.each([
  ['The other file has all changes', [''], ['a', 'b']],
  ['may be lost', ['', '.copy'], ['b']],
])('damage is logged once, and the intact lines count: %s', async (text, suffixes, keys) => {
  const first = start();
  for (const key of ['a', 'b']) {
    first.ban(key);
    await first.tick();
  }
  for (const file of suffixes.map((it) => path + it))
    writeFileSync(file, readFileSync(file, 'utf8').replace('mark', 'park'));
  const { warn, tick } = start();
  expect(warn.mock.calls).toEqual([
    [expect.stringMatching(`${path} has a damaged record.*${text}`)],
  ]);
  await tick();
  expect([savedKeys(), start().warn.mock.calls]).toEqual([keys, []]);
});

it('while the file cannot be replaced, as on a full disk, new bans are still saved', async () => {
  const first = start();
  first.ban('a');
  await first.tick();
  mkdirSync(`${path}.new`);
  const { store, ban, tick } = start();
  for (const key of ['b', 'c']) {
    ban(key);
    await tick();
  }
  expect(store.troubleOf(id)).toMatch('the disk reports');
  expect(savedKeys()).toEqual(['a', 'b', 'c']);
});

it('a failed write is reported and repeated', async () => {
  const { store, warn, ban, tick } = start();
  rmSync(directory, { recursive: true });
  ban('a');
  await tick();
  await tick(5_000);
  expect([store.troubleOf(id), warn.mock.calls.length]).toEqual(['the disk reports ENOENT', 1]);
  mkdirSync(directory);
  await tick(5_000);
  expect([store.troubleOf(id), savedKeys()]).toEqual([undefined, ['a']]);
});

it('renewals are written once a minute, and at a stop', async () => {
  const { store, ban, tick } = start();
  const append = vi.spyOn(MirroredFile.prototype, 'append');
  for (let seconds = 0; seconds < 210; seconds += 1) {
    ban('a');
    await tick(1_000);
  }
  expect(append).toHaveBeenCalledTimes(3);
  expect(savedLeftMs('a')).toBeGreaterThan(hourMs - 61_000);
  await store.flush();
  expect(savedLeftMs('a')).toBe(hourMs - 1_000);
});

it("a flood is saved at a limited pace, and a program's ban does not wait for it", async () => {
  const { merge, store, ban, tick } = start();
  await tick();
  for (let at = 0; at < 3_000; at += 1) ban(String(at).padEnd(972));
  await tick();
  const burst = savedKeys().length;
  ban('a');
  merge.changes.touched.set('a', true);
  await tick(10_000);
  expect(savedKeys().slice(burst)).toEqual(['a', ...Array(16).fill(expect.any(String))]);
  expect(store.troubleOf(id)).toBe('they are too many');
});

it('changes beyond the limit wait for capacity', () => {
  const { merge, ban } = start();
  for (const key of ['a', 'b', 'c']) ban(key);
  const set = new SavedSet(merge);
  const collect = () =>
    set.collect({ nowMs: 0, mark, isLast: false, capacity: { elements: 2, bytes: 999 } }, false);
  expect([[...collect().keys()], set.backlog]).toEqual([['a', 'b'], 1]);
  expect([[...collect().keys()], set.backlog]).toEqual([['c'], 0]);
});
