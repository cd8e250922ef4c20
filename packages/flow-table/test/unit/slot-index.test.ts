import { expect, it, vi } from 'vitest';
import { FlowKeyProbe } from '../../src/record/flow-key-probe.ts';
import { SlotArena } from '../../src/table/slot-arena.ts';
import { SlotIndex } from '../../src/table/slot-index.ts';

const hashWord = 10;
const home = 5;

const probeOf = (hash: number): FlowKeyProbe => Object.assign(new FlowKeyProbe(), { hash });

/** Slots whose places begin at the same one, with all values of the four highest bits of their hashes; the last one is looked for. */
function crowded(count: number): {
  matches: (slot: number) => boolean;
  index: SlotIndex;
  hashOf: (i: number) => number;
} {
  const arena = new SlotArena(13, [32]);
  const matches = vi.fn((slot: number): boolean => slot === count - 1);
  const index = new SlotIndex({ arena, hashWord, slotsExpected: 1000, matches });
  const hashOf = (i: number): number => (((i % 16) << 28) | home) >>> 0;
  for (let i = 0; i < count; i += 1) {
    const slot = arena.allocate();
    arena.words(slot)[arena.base(slot)] = 1;
    arena.words(slot)[arena.base(slot) + hashWord] = hashOf(slot);
    index.insert(hashOf(slot), slot);
  }
  return { matches, index, hashOf };
}

it('only slots with the same four bits of the hash are looked at', () => {
  const { matches, index, hashOf } = crowded(160);
  expect(index.find(probeOf(hashOf(159)))).toBe(159);
  // 10 of 160 have them.
  expect(matches).toHaveBeenCalledTimes(10);
});

it('finds and removes each of many slots with the same home', () => {
  const { index, hashOf } = crowded(160);
  for (let slot = 0; slot < 159; slot += 1) index.remove(hashOf(slot), slot);
  expect(index.size).toBe(1);
  expect(index.find(probeOf(hashOf(159)))).toBe(159);
  index.remove(hashOf(159), 159);
  expect(index.find(probeOf(hashOf(159)))).toBe(-1);
});

it('slots beyond what an entry of the index has bits for are refused', () => {
  expect(() => new SlotArena(28, [32]).allocate()).toThrow(RangeError);
});

it('an index with reserved room does not grow until it is used up, and shrinks as another does', {
  tags: ['long'],
}, () => {
  const arena = new SlotArena(13, [32]);
  const index = new SlotIndex({ arena, hashWord, slotsExpected: 1, matches: () => true });
  const bytesBefore = index.byteLength;
  index.reserve(10_000);
  const bytesReserved = index.byteLength;
  const slots = Array.from({ length: 10_000 }, () => arena.allocate());
  for (const slot of slots) {
    arena.words(slot)[arena.base(slot) + hashWord] = slot;
    index.insert(slot, slot);
  }
  expect(index.byteLength).toBe(bytesReserved);
  for (const slot of slots) index.remove(slot, slot);
  expect(index.byteLength).toBeLessThan(2 * bytesBefore);
});
