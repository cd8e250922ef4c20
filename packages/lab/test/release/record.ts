import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'vitest';
import { documentedNames } from '../../../../test/repository/documented-names.ts';
import { olderTree } from '../../src/index.ts';
import { fixturesOf, type Release, releases } from './releases.ts';
import { recordStoredData } from './stored/record-data.ts';

// `npm run record-release`: builds each release that has no directory here from its commit, runs it, and records its data.

it.for(releases)('records release $version', async (release, { skip, onTestFinished }) => {
  skip(existsSync(fixturesOf(release)), 'it is recorded already');
  const fixtures = mkdtempSync(join(tmpdir(), 'raftwall-release-'));
  onTestFinished(() => rmSync(fixtures, { recursive: true }));
  await recordStoredData(await olderTree(release.commit), fixtures);
  cpSync(fixtures, fixturesOf(release), { recursive: true });
});

it("records the names in the newest release's docs", async () => {
  const newest = releases.at(-1)!;
  const names = documentedNames(await olderTree(newest.commit));
  const fileOf = (release: Release): string => join(fixturesOf(release), 'documented-names.txt');
  for (const release of releases) rmSync(fileOf(release), { force: true });
  writeFileSync(fileOf(newest), names);
});
