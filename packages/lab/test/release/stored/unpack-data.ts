import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../../src/index.ts';
import { fixturesOf, type Release } from '../releases.ts';
import { declareSets } from './shared-state.ts';
import type { StoredState } from './stored-state.ts';

/** Gives the firewalls the data directories of a recorded archive. @returns the state that the release has read from them */
export async function unpackData(
  release: Release,
  name: string,
  cluster: Cluster,
): Promise<StoredState> {
  const path = join(fixturesOf(release), name);
  execFileSync('tar', ['-xzf', `${path}.tar.gz`, '-C', cluster.directory]);
  for (const { namespace } of cluster.firewalls) await declareSets(namespace);
  return JSON.parse(readFileSync(`${path}.json`, 'utf8'));
}
