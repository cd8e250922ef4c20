import { describe, expect, it } from 'vitest';
import { StorageCorruptionError } from '../../../src/storage/index.ts';
import { appendBatch, textEntry } from '../../../src/testing/log-store-contract.ts';
import { CrashDisk } from './crash-disk.ts';
import { copyOf, storeOn } from './log-image.ts';
import { seededRandom } from './random.ts';

const sectorBytes = 512;
const open = (disk: CrashDisk) => storeOn(disk, { damagedLastGroup: 'truncate' }).open();

/** A killed member's log. The last segment has entry 6, and then one write with 7 and 8, which crosses a block boundary. */
async function writeLog(isReused: boolean) {
  const disk = new CrashDisk(seededRandom(1), () => Promise.resolve());
  const store = storeOn(disk);
  await store.open();
  for (let index = 1; index <= 6; index++) {
    await new Promise(setImmediate);
    const text = index < 6 ? 'o'.repeat(12_000) : 'a'.repeat(3_000);
    await appendBatch(store, { entries: [textEntry(index, 1, text)] });
    if (isReused) await store.compact(index - 1);
  }
  const names = [...disk.images().keys()].filter((it) => it.endsWith('.segment'));
  const name = names.sort().at(-1)!;
  const imageOf = (it: CrashDisk): Buffer => it.images().get(name)!;
  const before = Buffer.from(imageOf(disk));
  expect(before.includes('oooooooo')).toBe(isReused);
  await appendBatch(store, { entries: [7, 8].map((it) => textEntry(it, 1, 'b'.repeat(900))) });
  return { disk: copyOf(disk), before, imageOf };
}

describe.each([false, true])(
  'L3 with damagedLastGroup: truncate, in a reused file: %s',
  (isReused) => {
    it('opens with any subset of the sectors of the last write, and goes on', async () => {
      const { disk, before, imageOf } = await writeLog(isReused);
      const first = Math.floor(imageOf(disk).indexOf('bbbbbbbb') / sectorBytes);
      // Five have the group, and the sixth has zeros.
      const sectors = [0, 1, 2, 3, 4, 5].map((it) => (first + it) * sectorBytes);
      for (let missing = 0; missing < 2 ** sectors.length; missing++) {
        const torn = copyOf(disk);
        for (const [bit, at] of sectors.entries()) {
          if (missing & (1 << bit)) before.copy(imageOf(torn), at, at, at + sectorBytes);
        }
        const hasFooter = imageOf(torn).subarray(sectors[1], sectors[5]).includes('RAFTGRPF');
        const store = storeOn(torn, { damagedLastGroup: 'truncate' });
        const { lastIndex, tornLog } = await store.open();
        expect(lastIndex).toBeOneOf([6, 8]);
        if (hasFooter && lastIndex === 6) expect(tornLog).toBe(true);
        await appendBatch(store, { entries: [textEntry(lastIndex + 1, 2)] });
        await store.close();
        expect(await open(torn)).toMatchObject({ lastIndex: lastIndex + 1, tornLog });
      }
    });

    it.each(['aaaaaaaa', 'RAFTGRPF'])('reports damage in the group before, at %s', async (text) => {
      const { disk, imageOf } = await writeLog(isReused);
      imageOf(disk)[imageOf(disk).indexOf(text)]! ^= 1;
      await expect(open(disk)).rejects.toThrow(StorageCorruptionError);
    });

    it('reports damage in a last group that the vote file records as synced', async () => {
      const { disk, imageOf } = await writeLog(isReused);
      const store = storeOn(disk);
      await store.open();
      await store.close();
      imageOf(disk)[imageOf(disk).indexOf('bbbbbbbb')]! ^= 1;
      await expect(open(disk)).rejects.toThrow(/entry 8 of term 1 was synced/);
    });
  },
);

it('L3 reports damage in a group after which another write has begun', async () => {
  const { disk, imageOf } = await writeLog(false);
  const image = imageOf(disk);
  image.fill(0, image.indexOf('bbbbbbbb'));
  image[image.indexOf('aaaaaaaa')]! ^= 1;
  await expect(open(disk)).rejects.toThrow(/a whole footer follows/);
});
