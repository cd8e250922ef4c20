import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { withCluster } from '../support/with-cluster.ts';
import { publicNames } from './names/public-names.ts';
import { fixturesOf, releases } from './releases.ts';

const ROOT = join(import.meta.dirname, '../../../..');

it('every public name of every release still exists', async () => {
  const released = releases.flatMap((release) =>
    readFileSync(join(fixturesOf(release), 'public-names.txt'), 'utf8')
      .trimEnd()
      .split('\n'),
  );
  let present = new Set<string>();
  await withCluster({}, async (cluster) => {
    present = new Set(await publicNames(ROOT, cluster, released));
  });
  const missing = released.filter((name) => !present.has(name));
  expect(missing, 'Released names are missing. Restore them, or keep them as aliases').toEqual([]);
});
