import fc from 'fast-check';
import { expect, it } from 'vitest';
import { readSeptets, SeptetWriter } from '../../src/codec/septets.ts';
import { FlowCodecError } from '../../src/index.ts';

const writer = new SeptetWriter();
const textOf = (bytes: Uint8Array): string =>
  Buffer.from(writer.write(bytes, 0, bytes.length)).toString('utf8');

it('any bytes come back from their text', () => {
  const comesBack = fc.property(fc.uint8Array({ maxLength: 256, size: 'max' }), (bytes) => {
    const into = new Uint8Array(256);
    expect(into.subarray(0, readSeptets(textOf(bytes), 0, into, 0))).toEqual(bytes);
  });
  fc.assert(comesBack);
});

it('the highest bits come first, and zeros fill up', () => {
  expect(textOf(Uint8Array.of(0xff, 0x01))).toBe('\x7f\x40\x20');
});

it.each([
  ['a character beyond ASCII', '\x80\x00'],
  ['a bit set in the filling', '\x00\x01'],
  ['a character of nothing but filling', '\x00'],
  ['more than there is room for', '\x00'.repeat(8)],
])('T4 refuses %s', (_, text) => {
  expect(() => readSeptets(text, 0, new Uint8Array(4), 0)).toThrow(FlowCodecError);
});
