import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../src/command.ts';
import { REPOSITORY } from './debian-roots.ts';

const CACHE = join(REPOSITORY, '.cache/release-packages');
const BUILD_MS = 720_000;

/** @returns the Debian package of that commit, from its own build script. It is built once. */
export async function releasePackage(commit: string): Promise<string> {
  const directory = join(CACHE, commit);
  if (!existsSync(directory)) {
    mkdirSync(CACHE, { recursive: true });
    const tree = mkdtempSync(`${directory}-`);
    const script = `git -C "$0" archive ${commit} | tar -x -C "$1"
      bash "$1/deploy/packages/build.sh" --fast --output "$1/output" deb`;
    try {
      await run('sh', ['-ec', script, REPOSITORY, tree], { timeoutMs: BUILD_MS });
      renameSync(join(tree, 'output'), directory);
    } finally {
      rmSync(tree, { recursive: true, force: true });
    }
  }
  return join(directory, readdirSync(directory)[0]!);
}
