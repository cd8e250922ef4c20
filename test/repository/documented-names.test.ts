import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { fixturesOf, releases } from '../../packages/lab/test/release/releases.ts';
import { missingNames } from './documented-names.ts';

it("every name in the previous release's docs still exists", () => {
  const recorded = readFileSync(join(fixturesOf(releases.at(-1)!), 'documented-names.txt'), 'utf8');
  expect(missingNames(recorded, join(import.meta.dirname, '../..'))).toEqual([]);
});
