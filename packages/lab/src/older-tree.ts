import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from './command.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const BUILD_MS = 240_000;
const CACHE = join(ROOT, '.cache/older-trees');

/** @returns a tree with raftwalld and raftwall of that commit. It is built once and shared, so do not change it. */
export async function olderTree(commit: string): Promise<string> {
  // Its code caches are for one version of Node.js.
  const tree = join(CACHE, `${commit}-${process.version}`);
  if (existsSync(tree)) return tree;
  mkdirSync(CACHE, { recursive: true });
  const draft = mkdtempSync(`${tree}-`);
  try {
    await buildOlderTree(commit, draft);
    // Another test may have built it meanwhile.
    if (!existsSync(tree)) renameSync(draft, tree);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
  return tree;
}

/**
 * Builds packages, by default raftwalld and raftwall, as they were at a commit; what they depend on is what is installed here, so that no network is needed.
 * @param directory an empty one, to be removed by the caller
 * @throws {CommandFailedError} If the commit is not in this repository, or does not build.
 */
export async function buildOlderTree(
  commit: string,
  directory: string,
  packages: readonly string[] = ['daemon', 'cli'],
): Promise<void> {
  const archive = join(directory, 'tree.tar');
  const parts = ['packages', 'docs', 'package.json', 'tsconfig.json', 'tsconfig.base.json'];
  await run('git', ['-C', ROOT, 'archive', '--output', archive, commit, ...parts]);
  await run('tar', ['-x', '-f', archive, '-C', directory]);
  linkModules(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
  const projects = packages.map((name) => join(directory, 'packages', name));
  // Its types were checked when it was committed.
  await run(process.execPath, [compiler, '-b', '--noCheck', ...projects], { timeoutMs: BUILD_MS });
  // Its programs start as fast as they did in its packages.
  for (const project of projects)
    await run('npm', ['run', '--prefix', project, '--if-present', 'build'], {
      timeoutMs: BUILD_MS,
    });
}

/** Whether this checkout has the commit; a shallow clone may not. @throws {CommandFailedError} If git cannot read the checkout. */
export async function hasCommit(commit: string): Promise<boolean> {
  const type = await run('git', ['-C', ROOT, 'cat-file', '--batch-check=%(objecttype)'], {
    input: `${commit}\n`,
  });
  return type.trim() === 'commit';
}

/** Everything that is installed, but the packages of this repository: those are the older tree's own. */
function linkModules(installed: string, modules: string): void {
  mkdirSync(join(modules, '@raftwall'), { recursive: true });
  for (const name of readdirSync(installed)) {
    if (name === '@raftwall') continue;
    const isOwn = name === 'raft-ts';
    symlinkSync(isOwn ? '../packages/raft-ts' : join(installed, name), join(modules, name));
  }
  for (const name of readdirSync(join(installed, '@raftwall'))) {
    symlinkSync(`../../packages/${name}`, join(modules, '@raftwall', name));
  }
}
