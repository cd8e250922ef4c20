import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import semver from 'semver';
import { expect, it } from 'vitest';
import { releases } from '../../packages/lab/test/release/releases.ts';

const ROOT = join(import.meta.dirname, '../..');
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');
const versionIn = (file: string): string => JSON.parse(read(file)).version;
const version = versionIn('package.json');

it('the version is above that of every recorded release', () => {
  const notOlder = releases.filter((release) => semver.gte(release.version, version));
  expect(notOlder, `Raise the version: it is ${version}`).toEqual([]);
});

it('every package and the lock file have that version', () => {
  const manifests = readdirSync(join(ROOT, 'packages')).map((it) => `packages/${it}/package.json`);
  const files = [...manifests, 'lerna.json', 'package-lock.json'];
  expect(files.filter((file) => versionIn(file) !== version)).toEqual([]);
});

it('the changelog has one section for it, and one for each release', () => {
  const released = releases.map((release) => release.version).toReversed();
  expect(read('CHANGELOG.md').match(/(?<=^## ).*/gm)).toEqual([version, ...released]);
});
