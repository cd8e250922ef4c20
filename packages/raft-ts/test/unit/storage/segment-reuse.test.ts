import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { SegmentLogStore } from '../../../src/storage/index.ts';
import { appendBatch, readAll, textEntry } from '../../../src/testing/log-store-contract.ts';

const plain = { hardState: null, reset: null, truncateFrom: null, clearTorn: false };

/** A closed log whose last entry, `end`, is the first of a reused file. */
async function reusedLog(end = 'end') {
  const directory = mkdtempSync(join(tmpdir(), 'raft-reuse-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const store = new SegmentLogStore({ directory, clusterId: 'c', segmentBytes: 32_768 });
  await store.open();
  for (let index = 1; index <= 6; index += 1) {
    await sleep(50);
    await appendBatch(store, {
      ...plain,
      entries: [textEntry(index, 0, index < 6 ? 'old '.repeat(7_140) : end)],
    });
    await store.compact(index - 1);
  }
  await store.close();
  const file = join(directory, readdirSync(directory).findLast((it) => it.endsWith('.segment'))!);
  const next = new SegmentLogStore({ directory, clusterId: 'c', segmentBytes: 32_768 });
  onTestFinished(() => next.close());
  return { store: next, file, image: readFileSync(file) };
}

it("L1 reuses a compacted segment without zeroing it, and does not read the earlier one's bytes", async () => {
  const { store, image } = await reusedLog();
  expect(image.includes('old old')).toBe(true);
  expect(await store.open()).toMatchObject({ lastIndex: 6, tornLog: false });
  expect(Buffer.from(readAll(store, 6, 6)[0]!.data).toString()).toBe('end');
});

it('L3 still finds a torn write in it', async () => {
  const { store, file, image } = await reusedLog();
  image.write('torn', image.indexOf('RAFTGRPF') + 32);
  writeFileSync(file, image);
  expect(await store.open()).toMatchObject({ lastIndex: 6, tornLog: true });
});

it('L3 does not mistake the old bytes after a group of several blocks for a torn write', async () => {
  const { store, image } = await reusedLog('end '.repeat(2_500));
  expect(image.includes('old old')).toBe(true);
  expect(await store.open()).toMatchObject({ lastIndex: 6, tornLog: false });
});
