import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

/** @throws {Error} For a pattern that is not supported. */
export function isPattern(path: string): boolean {
  if (/[*?]/.test(dirname(path)) || path.includes('['))
    throw new Error('only * and ? work as wildcards, and only in the name of the file');
  return /[*?]/.test(basename(path));
}

/** As in nft, a pattern may match nothing, and leaves out hidden files. @returns sorted */
export function matching(pattern: string, paths: readonly string[]): string[] {
  const isMatch = (path: string): boolean =>
    dirname(path) === dirname(pattern) &&
    !basename(path).startsWith('.') &&
    matches(basename(pattern), basename(path));
  return [...new Set(paths)].filter(isMatch).sort();
}

/** The paths of the files in a directory, which may be missing. */
export async function filesIn(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch((error) =>
    ['ENOENT', 'ENOTDIR'].includes(error.code) ? [] : Promise.reject(error),
  );
  return entries.filter((it) => !it.isDirectory()).map((it) => join(directory, it.name));
}

/** It takes at most the product of both lengths, which a regular expression does not promise. */
function matches(pattern: string, name: string): boolean {
  let ends = [0];
  for (const sign of pattern) {
    const first = ends[0];
    if (first === undefined) return false;
    ends =
      sign === '*'
        ? Array.from({ length: name.length - first + 1 }, (_, at) => first + at)
        : ends
            .filter((at) => at < name.length && ['?', name[at]].includes(sign))
            .map((at) => at + 1);
  }
  return ends.includes(name.length);
}
