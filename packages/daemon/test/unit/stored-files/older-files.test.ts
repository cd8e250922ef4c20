import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { Operation } from '@raftwall/replicator/sets';
import { expect, it } from 'vitest';
import { newDirectory, openStore } from '../timeline/stores.ts';
import { deleteOf, openFlows, openSets, pageOf, range } from './contents.ts';

/** The stores of release 0.5.0 have written these files. Do not edit them. */
function directoryWith(
  name: string,
  change = (bytes: Buffer) => bytes,
  directory = newDirectory(),
) {
  const bytes = gunzipSync(readFileSync(new URL(`0.5.0/${name}.gz`, import.meta.url)));
  writeFileSync(join(directory, name), change(bytes));
  return directory;
}

// The file has a dump of the ports 1 to 40, and then a delete of 1 and one of 2.
it.each([
  ['is whole', (it) => it, 2],
  ['ends in zeros', (it) => Buffer.concat([it, Buffer.alloc(4_096)]), 2],
  ['has a torn page', (it) => it.subarray(0, -10), 1],
  ['has a page that ends in zeros', (it) => it.fill(0, it.length - 10), 1],
])(
  'K21 the saved flows of 0.5.0 open, and take more deletes, if the file %s',
  async (_, change, deletes) => {
    const directory = directoryWith('saved-flows', change);
    const { store, ...content } = await openFlows(directory);
    const tenures = { default: { sinceIndex: 1, filledIndex: 2, vips: [] } };
    expect(content).toEqual({ ports: range(1 + deletes, 40 - deletes), deletes, tenures });
    await store.appendPages(deleteOf(40));
    expect((await openFlows(directory)).ports).toEqual(range(1 + deletes, 39 - deletes));
  },
);

it.each([0, 20, -10])(
  'K21 the saved flows of 0.5.0 have no copy, so a flip at byte %i is an error',
  async (at) => {
    const flip = (bytes) => Buffer.from(bytes.with(at, bytes.at(at) ^ 1));
    await expect(openFlows(directoryWith('saved-flows', flip))).rejects.toThrow(/damaged/);
  },
);

it('a copy from before a downgrade does not displace what 0.5.0 has saved', async () => {
  const directory = newDirectory();
  const [{ store }, sets] = [await openFlows(directory), openSets(directory)];
  sets.merge.note('stale', { value: '', expiresMs: 0, timeoutMs: 0 }, Operation.add);
  for (const _ of [1, 2]) await store.replacePages([pageOf([99]), ...deleteOf(40)]);
  await sets.store.check();
  await openSets(directory).store.check();
  for (const name of ['saved-flows', 'uncommitted-sets']) directoryWith(name, undefined, directory);

  for (const _ of ['as written', 'converted']) {
    expect((await openFlows(directory)).ports).toEqual(range(3, 38));
    const { store, changes } = openSets(directory);
    expect(Object.keys(changes)).toEqual(['a', 'b', 'c']);
    await store.check();
  }
});

it('the changes of sets of 0.5.0 open', async () => {
  const directory = directoryWith('uncommitted-sets');
  const changes = { a: Operation.add, b: Operation.add, c: Operation.delete };
  for (const _ of ['as written', 'converted']) {
    const { store, ...content } = openSets(directory);
    expect(content).toMatchObject({ changes, warnings: [] });
    await store.check();
  }
});

it('the events of 0.5.0 open, and take more', async () => {
  const directory = directoryWith('rules.log');
  const store = await openStore(directory);
  store.add({ kind: 'rules', message: 'three' });
  await store.flush();
  const next = await openStore(directory);
  expect(next.ofKind('rules').map((it) => it.message)).toEqual(['one', 'twö\n', 'three']);
  expect([store.warnings, next.warnings]).toEqual([[], []]);
});
