import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildOlderTree } from '@raftwall/lab';

/** The side `release`. */
export const release = { version: '0.4.0', commit: '8b71ab8' } as const;

let tree: Promise<string> | undefined;

/** It is built once, and removed when this process exits. */
export function releaseTree(): Promise<string> {
  tree ??= build();
  return tree;
}

async function build(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-release-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  await buildOlderTree(release.commit, directory);
  return directory;
}
