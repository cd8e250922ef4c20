import { expect, it } from 'vitest';
import { NewEntries, Note } from '../../src/replication/data-thread/new-entries.ts';

it('two handshakes with the same place keep their notes, and a third replaces the older one', () => {
  const notes = new NewEntries(8);
  const hashes = [0x1004, 0x2004, 0x3004];
  notes.set(hashes[0], Note.plain, 1);
  notes.set(hashes[1], Note.plain, 2);
  expect(hashes.map((it) => notes.has(it))).toEqual([true, true, false]);
  notes.set(hashes[2], Note.plain, 3);
  expect(hashes.map((it) => notes.has(it))).toEqual([false, true, true]);
});
