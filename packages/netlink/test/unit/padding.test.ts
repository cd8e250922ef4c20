import { expect, it } from 'vitest';
import { paddedSize } from '../../src/host/padding.ts';

it.each([
  [262_144, 262_144, 262],
  [262_144, 400, 100],
  [262_144, 0, 0],
])(
  'with %i buckets and a limit of %i, a table is padded to %i entries',
  (buckets, entriesMax, size) => {
    expect(paddedSize({ buckets, entriesMax })).toBe(size);
  },
);
