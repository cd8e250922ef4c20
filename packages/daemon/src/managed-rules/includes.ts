import { readdir, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { readTextFile } from '../config/text-file.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { inSlices } from '../runtime/pacing.ts';
import { lineAt, Script } from './script.ts';
import { PlacedError, type Statement, statementsOf } from './statements.ts';

/** Of all files that one ruleset includes. A file that includes itself ends at the number. */
const includeLimits = { bytes: 16 * 1024 * 1024, files: 256 } as const;

/**
 * Replaces each `include` by the files that it names, so that nft itself opens no file.
 * @param directory Only files below it are read, and relative names begin there.
 * @throws {Error} With the file and the line.
 */
export async function withIncludes(text: string, file: string, directory: string): Promise<Script> {
  const script = new Script();
  let files = 0;
  let bytes = 0;

  const read = async (path: string): Promise<string> => {
    const content = await readBelow(path, directory);
    files += 1;
    bytes += Buffer.byteLength(content);
    if (files > includeLimits.files || bytes > includeLimits.bytes)
      throw new Error(
        `a ruleset may include ${includeLimits.files} files with ${includeLimits.bytes} bytes in total. Does a file include itself?`,
      );
    return content;
  };

  const expand = async (source: string, name: string): Promise<void> => {
    let from = 0;
    const addUntil = (to: number): void => {
      const column = from - (source.lastIndexOf('\n', from - 1) + 1);
      const indent = ' '.repeat(Math.max(0, column));
      script.add(indent + source.slice(from, to), name, lineAt(source, from));
    };
    for (const { words, start, end } of await includesOf(source, name)) {
      const fail = (cause: unknown): never => {
        throw new Error(
          `${name}:${lineAt(source, start)}: ${words.join(' ')}: ${messageOf(cause)}`,
        );
      };
      addUntil(start);
      for (const path of await pathsOf(words[1]!.slice(1, -1), directory).catch(fail))
        await expand(await read(path).catch(fail), path);
      from = end;
    }
    addUntil(source.endsWith('\n') ? source.length - 1 : source.length);
  };

  await expand(text, file);
  return script;
}

async function includesOf(text: string, file: string): Promise<readonly Statement[]> {
  const includes: Statement[] = [];
  try {
    await inSlices(statementsOf(text), (it) => it.words[0] === 'include' && includes.push(it));
  } catch (error) {
    if (!(error instanceof PlacedError)) throw error;
    throw new Error(`${file}:${lineAt(text, error.offset)}: ${error.message}`);
  }
  return includes;
}

/** As in nft, a pattern may match nothing, and leaves out directories and hidden files. */
async function pathsOf(name: string, directory: string): Promise<readonly string[]> {
  const path = resolve(directory, name);
  requireBelow(path, directory);
  if (/[*?]/.test(dirname(path)) || path.includes('['))
    throw new Error('only * and ? work as wildcards, and only in the name of the file');
  const pattern = basename(path);
  if (!/[*?]/.test(pattern)) return [path];
  const entries = await readdir(dirname(path), { withFileTypes: true }).catch((error) =>
    error.code === 'ENOENT' ? [] : Promise.reject(error),
  );
  return entries
    .filter((it) => !it.isDirectory() && !it.name.startsWith('.') && matches(pattern, it.name))
    .map((it) => join(dirname(path), it.name))
    .sort();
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

async function readBelow(path: string, directory: string): Promise<string> {
  const real = await realpath(path).catch((error) =>
    Promise.reject(error.code === 'ENOENT' ? new Error(`${path} does not exist`) : error),
  );
  requireBelow(real, await realpath(directory));
  if (!(await stat(real)).isFile()) throw new Error(`${path} is not a file`);
  return await readTextFile(real, includeLimits.bytes);
}

function requireBelow(path: string, directory: string): void {
  if (!path.startsWith(`${directory}/`))
    throw new Error(`only files below ${directory} can be included`);
}
