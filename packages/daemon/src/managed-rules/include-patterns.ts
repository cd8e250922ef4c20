import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { wildcardExpression } from '@raftwall/keepalived/conf';

/** @throws {Error} For a pattern that is not supported. */
export function isPattern(path: string): boolean {
  if (/[*?]/.test(dirname(path)) || path.includes('['))
    throw new Error('only * and ? work as wildcards, and only in the name of the file');
  return /[*?]/.test(basename(path));
}

/** As in nft, a pattern may match nothing, and leaves out hidden files. @returns sorted */
export function matching(pattern: string, paths: readonly string[]): string[] {
  const names = wildcardExpression(basename(pattern));
  const isMatch = (path: string): boolean =>
    dirname(path) === dirname(pattern) &&
    !basename(path).startsWith('.') &&
    names.test(basename(path));
  return [...new Set(paths)].filter(isMatch).sort();
}

/** The paths of the files in a directory, which may be missing. */
export async function filesIn(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch((error) =>
    ['ENOENT', 'ENOTDIR'].includes(error.code) ? [] : Promise.reject(error),
  );
  return entries.filter((it) => !it.isDirectory()).map((it) => join(directory, it.name));
}
