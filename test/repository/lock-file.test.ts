import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { satisfies } from 'semver';
import { expect, it } from 'vitest';

const read = (file: string) =>
  JSON.parse(readFileSync(join(import.meta.dirname, '../..', file), 'utf8'));
const locked = Object.entries<{ engines?: { node?: string } }>(read('package-lock.json').packages);

it('every locked package supports the oldest Node.js that raftwall does', () => {
  const oldest = `${read('package.json').engines.node.replace('>=', '')}.0`;
  const tooNew = locked.filter(([, { engines }]) => !satisfies(oldest, engines?.node ?? '*'));
  expect(tooNew.map(([path]) => path)).toEqual([]);
});

it('no package is installed inside a workspace, where the packages and npm pack would miss it', () => {
  expect(
    locked.map(([path]) => path).filter((path) => /^packages\/.*node_modules/.test(path)),
  ).toEqual([]);
});

it('the npm package of the whole has the version of its parts', () => {
  expect(read('package.json').version).toBe(read('lerna.json').version);
});
