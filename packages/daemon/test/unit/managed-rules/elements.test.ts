import fc from 'fast-check';
import { expect, it } from 'vitest';
import { elementsIn, elementText } from '../../../src/managed-rules/elements/element.ts';
import { startsOf } from '../../../src/managed-rules/elements/kernel-keys.ts';
import { afterChange, afterUndo } from '../../../src/managed-rules/elements/merge.ts';
import { without } from '../../../src/managed-rules/elements/subtraction.ts';

const read = (list) => [...elementsIn(list, 0)];
const textsOf = (elements, nowMs = 0) => elements.map((it) => elementText(it, nowMs));

it('an element keeps its options and its value, and ages', () => {
  const list = `1.1.1.0/24, ::2 . "a b" counter packets 1 bytes 2 timeout 2d expires 1d1m5ms comment "a, expires 3s : }" : jump c,
    3.3.3.3 expires 1s`;
  expect(textsOf(read(list), 1_000)).toEqual([
    '1.1.1.0/24',
    '::2 . "a b" counter packets 1 bytes 2 timeout 2d comment "a, expires 3s : }" expires 1d59s5ms : jump c',
    null,
  ]);
});

it.each([
  ['10.0.0.1-10.0.0.9', '0a000001'],
  ['fd00::/8', `fd${'00'.repeat(15)}`],
  ['10.0.0.1 . tcp . 22', '0a0000010600000000160000'],
  ['02:00:00:00:00:01', '020000000001'],
  ['"eth-1"', `6574682d31${'00'.repeat(11)}`],
  ['0x00000102', '02010000'],
])("%s has the kernel's key", (key, hex) => {
  expect(startsOf(key)).toContain(Buffer.from(hex, 'hex').toString('latin1'));
});

it('a subtraction of ranges leaves each point that no other range has, once', async () => {
  const range = fc.tuple(fc.nat(9), fc.nat(9)).map((it) => it.sort().join('-'));
  const keys = fc.array(
    fc.tuple(range, range).map((it) => it.join(' . ')),
    { maxLength: 5 },
  );
  const pointsOf = (elements) =>
    elements.flatMap(({ key }) => {
      const [xs, ys] = key.split(' . ').map((field) => {
        const [first, last = first] = field.split('-').map(Number);
        return Array.from({ length: last - first + 1 }, (_, at) => first + at);
      });
      return xs.flatMap((x) => ys.map((y) => `${x},${y}`));
    });
  const property = fc.asyncProperty(keys, keys, async (a, b) => {
    const [elements, others] = [read(a.join()), read(b.join())];
    const left = pointsOf(await without(elements, others, { hasRanges: true }));
    expect(left.sort()).toEqual(
      pointsOf(elements)
        .filter((it) => !pointsOf(others).includes(it))
        .sort(),
    );
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

it.each([
  ['a ban stays, and a removed element goes', '1, 2', '2, 3', '1, 2, 9', '2,3,9'],
  ['a deleted element of the file returns', '1', '1', '', '1'],
  ['a ban that nft has merged with a removed range stays', '1-5', '', '1-6', '6'],
  ['a new range takes the place of a ban', '', '1-5', '3, 7', '1-5,7'],
  ['a changed value stays', '1 : a, 2 : a', '1 : a, 2 : b', '1 : c, 2 : c', '2 : b,1 : c'],
  ['a changed value goes with its key', '1 : a', '', '1 : c', ''],
  ['addresses', 'fd00::/127', '', 'fd00::-fd00::5', 'fd00::2-fd00::5'],
])('after a change: %s', async (_, oldFile, newFile, live, expected) => {
  const lists = { oldFile: read(oldFile), newFile: read(newFile), live: read(live) };
  expect(textsOf(await afterChange(lists, true)).join()).toBe(expected);
});

it.each([
  ['a covered ban returns', '3', '1-5', '1-5', '3'],
  ['a new ban stays, also if nft has merged it with a range of the change', '', '1-5', '1-6', '6'],
  ['a lifted ban stays lifted', '1, 2', '1, 2, 7', '1, 7', '1'],
  ['a renewed timeout counts', '1 expires 1s', '1', '1 expires 9s', '1 expires 0d9s0ms'],
  ['a repeated undo changes nothing', '3, 9', '1-5, 9', '3, 9', '3,9'],
])('after an undo: %s', async (_, before, loaded, live, expected) => {
  const lists = { before: read(before), loaded: read(loaded), live: read(live) };
  expect(textsOf(await afterUndo(lists, true)).join()).toBe(expected);
});
