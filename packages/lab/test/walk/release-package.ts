import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../src/command.ts';
import { REPOSITORY } from './debian-roots.ts';

const CACHE = join(REPOSITORY, '.cache/release-packages');
const BUILD_MS = 720_000;

/** @returns the Debian package of that commit, from its own build script, with the npm packages that are installed here. It is built once. */
export async function releasePackage(commit: string): Promise<string> {
  const directory = join(CACHE, commit);
  if (!existsSync(directory)) {
    mkdirSync(CACHE, { recursive: true });
    const tree = mkdtempSync(`${directory}-`);
    const script = `cd "$1"
      git -C "$0" archive ${commit} | tar -x
      cp -al "$0/node_modules" . && rm -f node_modules/.package-lock.json
      node_modules/.bin/tsc -b --noCheck packages/daemon packages/cli
      npm run --silent build -w @raftwall/daemon -w @raftwall/cli -w @raftwall/dashboard
      bash deploy/packages/build.sh --no-build --fast --output output deb`;
    try {
      await run('sh', ['-ec', script, REPOSITORY, tree], { timeoutMs: BUILD_MS });
      renameSync(join(tree, 'output'), directory);
    } finally {
      rmSync(tree, { recursive: true, force: true });
    }
  }
  return join(directory, readdirSync(directory)[0]!);
}
