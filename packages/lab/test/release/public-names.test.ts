import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { withCluster } from '../support/with-cluster.ts';
import { publicNames } from './names/public-names.ts';
import { fixturesOf, releases } from './releases.ts';

const ROOT = join(import.meta.dirname, '../../../..');

it('every recorded public name still exists', async () => {
  const lists = releases.map((it) => join(fixturesOf(it), 'public-names.txt')).filter(existsSync);
  const released = lists.flatMap((list) => readFileSync(list, 'utf8').trimEnd().split('\n'));
  let present = new Set<string>();
  await withCluster({}, async (cluster) => {
    present = new Set(await publicNames(ROOT, cluster));
  });
  const missing = released.filter((name) => !present.has(name));
  expect(missing, 'Released names are missing. Restore them, or keep them as aliases').toEqual([]);
});
