import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deleted, Operation } from '@raftwall/replicator/sets';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { firstSeedOf, repetitions } from '../../../../raft-ts/test/size.ts';
import { tenuresPage } from '../../../../replicator/src/replication/restore/saved-pages.ts';
import { messagesOf, newDirectory, openStore } from '../timeline/stores.ts';
import { deleteOf, openFlows, openSets, pageOf, range } from './contents.ts';

const runs = { seed: firstSeedOf('damaged files'), numRuns: repetitions(1_000) };

const damages = fc.record({
  kind: fc.constantFrom('cut', 'zero', 'zero to the end', 'flip'),
  place: fc.nat(),
  isFromEnd: fc.boolean(),
  length: fc.oneof(fc.integer({ min: 1, max: 600 }), fc.constant(4_096)),
  bit: fc.nat(7),
});
type Damage = typeof damages extends fc.Arbitrary<infer Value> ? Value : never;

/** The place is within the records, or just behind them. */
function damaged(intact: Buffer, { kind, place, isFromEnd, length, bit }: Damage): Buffer {
  const bytes = Buffer.from(intact);
  const span = Math.min(bytes.length, bytes.lastIndexOf('\n') + 8);
  const at = isFromEnd ? span - 1 - (place % span) : place % span;
  if (kind === 'cut') return bytes.subarray(0, at);
  if (kind === 'zero to the end') return bytes.fill(0, at);
  if (kind === 'zero') return bytes.fill(0, at, Math.min(at + length, bytes.length));
  bytes[at] ^= 1 << bit;
  return bytes;
}

/** @returns a way to put the files back with one of them damaged, which reports the records of the first file that are untouched */
function damager(...paths: string[]): (damage: Damage, which?: number) => boolean[] {
  const originals = paths.map((it) => readFileSync(it));
  const lines = [...originals[0].toString('latin1').matchAll(/\n[^\n]+\n/g)];
  return (damage, which = 0) => {
    const files = originals.with(which, damaged(originals[which], damage));
    for (const [at, path] of paths.entries()) writeFileSync(path, files[at]);
    return lines.map(
      ({ 0: line, index }) => files[0].toString('latin1', index, index + line.length) === line,
    );
  };
}

it('K21 damage to the saved flows costs only the damaged flows, and never a delete', async () => {
  const directory = newDirectory();
  const { store } = await openFlows(directory);
  const tenures = { default: { sinceIndex: 1, filledIndex: 2, vips: [] } };
  const dump = range(0, 8).map((page) => range(1 + 20 * page, 20));
  const deletes = [3, 50, 51, 160];
  await store.replacePages([tenuresPage(tenures), pageOf([199])]);
  await store.appendPages(deleteOf(deletes[0]));
  await store.replacePages([tenuresPage(tenures), ...dump.map(pageOf), ...deleteOf(deletes[0])]);
  for (const port of deletes.slice(1)) await store.appendPages(deleteOf(port));
  const apply = damager(store.pagesPath, `${store.pagesPath}.copy`);

  const property = fc.asyncProperty(damages, fc.nat(1), async (damage, which) => {
    // The pages of the dump follow the first record and the tenures.
    const isUntouched = apply(damage, which).slice(2);
    const saved = dump.flat().filter((it) => !deletes.includes(it));
    const due = dump.flatMap((ports, at) => (isUntouched[at] ? ports : []));
    const first = await openFlows(directory);
    expect(first).toMatchObject({ deletes: deletes.length, tenures });
    expect(first.ports).toEqual(expect.arrayContaining(due.filter((it) => saved.includes(it))));
    expect(saved).toEqual(expect.arrayContaining(first.ports));

    await first.store.appendPages(deleteOf(100));
    expect((await openFlows(directory)).ports).toEqual(first.ports.filter((it) => it !== 100));
  });
  await fc.assert(property, runs);
});

it('damage to the changes of sets undoes no ban and no delete', async () => {
  const directory = newDirectory();
  const { store, merge } = openSets(directory);
  const element = { value: '', expiresMs: 0, timeoutMs: 0 };
  const steps = [...'abcdefg'].map((key) => ({ key, operation: Operation.add }));
  steps.push({ key: 'b', operation: Operation.delete }, { key: 'z', operation: Operation.delete });
  for (const { key, operation } of steps) {
    merge.note(key, operation === Operation.add ? element : deleted, operation);
    await store.check();
  }
  const { changes } = openSets(directory);
  expect(changes).toMatchObject({ a: Operation.add, g: Operation.add, z: Operation.delete });
  expect(changes.b).not.toBe(Operation.add);
  const path = join(directory, 'uncommitted-sets');
  const apply = damager(path, `${path}.copy`);

  const property = fc.property(damages, fc.nat(1), (damage, which) => {
    apply(damage, which);
    expect(openSets(directory).changes).toEqual(changes);
  });
  fc.assert(property, runs);
});

it('damage to a file of events costs only the damaged events', async () => {
  const directory = newDirectory();
  const store = await openStore(directory);
  const messages = range(1, 12).map((it) => `event ${it}, über\n`);
  for (const [at, message] of messages.entries()) {
    store.add({ kind: 'rules', id: `${at}`, atMs: Date.now() - 1_000 + at, message });
    await store.flush();
  }
  const apply = damager(join(directory, 'rules.log'));

  const property = fc.asyncProperty(damages, async (damage) => {
    const isUntouched = apply(damage);
    const first = await openStore(directory);
    const kept = messagesOf(first);
    expect(kept).toEqual(expect.arrayContaining(messages.filter((_, at) => isUntouched[at])));
    expect(messages).toEqual(expect.arrayContaining(kept));

    first.add({ kind: 'rules', message: 'next' });
    await first.flush();
    const next = await openStore(directory);
    expect([messagesOf(next), next.warnings]).toEqual([[...kept, 'next'], []]);
  });
  await fc.assert(property, runs);
});
