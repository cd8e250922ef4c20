import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openMasterStore } from '../../src/storage/master-store.ts';

async function newStore() {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-master-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const warnings = [];
  const open = () => openMasterStore(directory, { warn: (_, text) => warnings.push(text) });
  const store = await open();
  return {
    warnings,
    directory,
    open,
    store,
    read: async () => (await store.readPages()).map(String),
  };
}

const pages = (...texts) => texts.map((it) => Buffer.from(it));

it('pages are appended and replaced, only the daemon can read them, and none leave no file', async () => {
  const { directory, store, read } = await newStore();
  expect(await read()).toEqual([]);
  await store.appendPages(pages('a'));
  await store.replacePages(pages('b', 'c'));
  await store.appendPages(pages('d'));
  expect(await read()).toEqual(['b', 'c', 'd']);
  expect(statSync(store.pagesPath).mode & 0o777).toBe(0o600);
  await store.replacePages([]);
  expect(readdirSync(directory)).toEqual([]);
});

it('a torn last page is dropped wherever it ends, and the next one can be read', async () => {
  const { store, read } = await newStore();
  await store.replacePages(pages('one', 'two'));
  const whole = readFileSync(store.pagesPath);
  for (let length = whole.length / 2; length < whole.length; length += 1) {
    writeFileSync(store.pagesPath, whole.subarray(0, length));
    expect(await read()).toEqual(['one']);
    await store.appendPages(pages('three'));
    expect(await read()).toEqual(['one', 'three']);
  }
});

it('a damaged length is not taken for a torn page', async () => {
  const { store, read } = await newStore();
  await store.replacePages(pages('one', 'two', 'three'));
  const bytes = readFileSync(store.pagesPath);
  bytes[12] ^= 1;
  writeFileSync(store.pagesPath, bytes);
  await expect(read()).rejects.toThrow('it is damaged at byte 11');
});

it('the newest tenures outlast a restart, and damaged ones count as missing', async () => {
  const { directory, open, store, warnings } = await newStore();
  const groups = { a: { sinceIndex: 3, filledIndex: 4, vips: [] }, b: null };
  store.writeTenures({ kernel: 'k', groups: {} });
  store.writeTenures({ kernel: 'k', groups });
  await expect.poll(async () => (await open()).tenures).toEqual({ kernel: 'k', groups });
  for (const text of ['', '\0\0', 'null', '{}', '{"kernel":"k","groups":{"a":{"vips":7}}}']) {
    writeFileSync(join(directory, 'tenure.json'), text);
    expect((await open()).tenures).toBeNull();
  }
  expect(warnings).toEqual(Array(3).fill(expect.stringContaining('tenure.json is damaged')));
});
