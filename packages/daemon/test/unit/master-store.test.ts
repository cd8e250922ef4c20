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

const pages = (...texts) => texts.map((it) => ({ bytes: Buffer.from(it), isCopied: false }));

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

it('the newest tenures outlast a restart, and damaged ones count as missing', async () => {
  const { directory, open, store, warnings } = await newStore();
  const groups = { a: { sinceIndex: 3, filledIndex: 4, vips: [] }, b: null };
  store.writeTenures({ kernel: 'k', groups: {} });
  store.writeTenures({ kernel: 'k', groups });
  await expect.poll(async () => (await open()).tenures).toEqual({ kernel: 'k', groups });
  for (const text of ['', '\0\0', 'null', '{}', '{"kernel":"k","groups":{"a":{"vips":7}}}']) {
    for (const name of ['tenure.json', 'tenure.json.copy'])
      writeFileSync(join(directory, name), text);
    expect((await open()).tenures).toBeNull();
  }
  expect(warnings).toEqual(Array(3).fill(expect.stringContaining('tenure.json is damaged')));
});

it('a wrong digit in the tenures is detected, and their copy counts', async () => {
  const { directory, open, store, warnings } = await newStore();
  const tenures = { kernel: 'k', groups: { a: { sinceIndex: 3, filledIndex: 48, vips: [] } } };
  const file = join(directory, 'tenure.json');
  store.writeTenures(tenures);
  await expect.poll(() => readdirSync(directory)).toEqual(['tenure.json', 'tenure.json.copy']);
  writeFileSync(file, readFileSync(file, 'utf8').replace('48', '08'));
  expect([(await open()).tenures, warnings]).toEqual([tenures, []]);
});
