import { mkdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { messagesOf, newDirectory, openStore } from './stores.ts';

async function storeOfThree() {
  const directory = newDirectory();
  const store = await openStore(directory);
  for (const message of ['one', 'two', 'three']) store.add({ kind: 'rules', message });
  await store.flush();
  return { directory, store, file: join(directory, 'rules.log') };
}

it('writes an event by itself, and then has no timer', async () => {
  const { directory, store, file } = await storeOfThree();
  store.add({ kind: 'rules', message: 'four\n\u001b' });
  await expect.poll(() => readFileSync(file, 'utf8')).toContain('four');
  expect((await openStore(directory)).recent()).toEqual(store.recent());
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  await store.flush();
  store.add(store.recent()[0]);
  expect(vi.getTimerCount()).toBe(0);
});

it.each([
  ['is torn', (text) => text.trimEnd().slice(0, -20), ['one', 'two'], 0],
  ['ends in zeros', (text) => text + '\0'.repeat(500), ['one', 'two', 'three'], 0],
  [
    'has CRLF and a BOM',
    (text) => `\ufeff${text.replaceAll('\n', '\r\n')}`,
    ['one', 'two', 'three'],
    0,
  ],
  ['has a wrong byte', (text) => text.replace('"two', '"twp'), ['one', 'three'], 1],
  ['is another file', () => '{\n[1]\n00000000 \n', [], 1],
])('goes on with a file that %s', async (_, damage, kept, warnings) => {
  const { directory, file } = await storeOfThree();
  writeFileSync(file, damage(readFileSync(file, 'utf8')));
  const store = await openStore(directory);
  expect(store.warnings).toHaveLength(warnings);
  store.add({ kind: 'rules', message: 'four' });
  await store.flush();
  const next = await openStore(directory);
  expect([messagesOf(next), next.warnings]).toEqual([[...kept, 'four'], []]);
});

it('reads only the start of a file of 480 MB, and names it', async () => {
  const { directory, file } = await storeOfThree();
  truncateSync(file, 480_000_000);
  const peakKb = process.resourceUsage().maxRSS;
  const store = await openStore(directory);
  expect(process.resourceUsage().maxRSS - peakKb).toBeLessThan(100_000);
  expect(store.warnings).toEqual([expect.stringContaining(`${file} is larger than its limit`)]);
  store.add({ kind: 'rules', message: 'four' });
  await store.flush();
  const next = await openStore(directory);
  expect([messagesOf(next), next.warnings]).toEqual([['one', 'two', 'three', 'four'], []]);
});

it('keeps events in memory while the file cannot be written, and writes them later', async () => {
  const { directory, store, file } = await storeOfThree();
  rmSync(file);
  mkdirSync(file);
  store.add({ kind: 'rules', message: 'four' });
  await store.flush();
  expect(store.warnings).toEqual([expect.stringMatching(/fw1 cannot store.*EISDIR/)]);
  expect(messagesOf(store)).toContain('four');
  rmSync(file, { recursive: true });
  await store.flush();
  expect(store.warnings).toEqual([]);
  expect(messagesOf(await openStore(directory))).toEqual(['one', 'two', 'three', 'four']);
});

it('a long flood stays within the size, and displaces no other topic or kind', async () => {
  const { directory, store, file } = await storeOfThree();
  store.add({ kind: 'stop', message: 'stopped' });
  for (let count = 1; count <= 2_000; count += 1) {
    store.add({ kind: 'rules', topic: 'ban', id: `${count}`, message: 'ü'.repeat(900) });
    if (count % 100 === 0 || count < 10) await store.flush();
    expect(statSync(file).size).toBeLessThanOrEqual(256 * 1024);
  }
  const next = await openStore(directory);
  expect(messagesOf(next)).toEqual(expect.arrayContaining(['one', 'two', 'three', 'stopped']));
  expect(next.get('rules', '2000')).toBeDefined();
});

it('lists the first events of a flood and its last one', async () => {
  const store = await openStore();
  for (let count = 1; count <= 500; count += 1) store.add({ kind: 'delete', message: `${count}` });
  expect(store.recent()).toHaveLength(20);
  expect(store.recent().at(-1)).toMatchObject({ message: '500', repeats: 480 });
});

it('shows 90 days', async () => {
  const store = await openStore();
  for (const days of [91, 89])
    store.add({ kind: 'stop', message: `${days}`, atMs: Date.now() - days * 86_400_000 });
  expect(messagesOf(store)).toEqual(['89']);
});
