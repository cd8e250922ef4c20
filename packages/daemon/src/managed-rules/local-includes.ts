import { existsSync } from 'node:fs';
import { realpath, stat } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { readTextFile } from '../config/text-file.ts';
import { filesIn, isPattern, matching } from './include-patterns.ts';
import { type IncludeSource, includeLimits, requireNoIncludes, withIncludes } from './includes.ts';
import { type LocalFile, type LocalFiles, localFileOf, localFilesOf } from './local-files.ts';
import { type Ruleset, textOf } from './ruleset.ts';
import { type Script, wholeFile } from './script.ts';

/**
 * The complete text for one firewall. It has no includes, so nft itself opens no file.
 * @param node that firewall's id
 * @throws {Error} With the file and the line.
 */
export async function scriptOf(
  ruleset: Ruleset,
  includeDirectory: string,
  node: string,
): Promise<Script> {
  const source = new LocalSource(includeDirectory, await localFilesOf(ruleset), node);
  const script = await expand(ruleset, source);
  await requireNoIncludes(script);
  return script;
}

/** The files below rules.d that are part of `scriptOf`. @throws {Error} As it does. */
export async function includedFiles(
  ruleset: Ruleset,
  includeDirectory: string,
  node: string,
): Promise<LocalFile[]> {
  const source = new LocalSource(includeDirectory, await localFilesOf(ruleset), node);
  await expand(ruleset, source);
  return [...source.texts].map(([path, text]) => localFileOf(path, text));
}

async function expand(ruleset: Ruleset, source: IncludeSource): Promise<Script> {
  const origins = ruleset.origins ?? wholeFile(ruleset.name);
  return await withIncludes(await textOf(ruleset), origins, source);
}

/**
 * One firewall's rules.d, as a revision has recorded it. A firewall that the revision does not know prefers its own files,
 * because they may name other interfaces.
 */
class LocalSource implements IncludeSource {
  /** Of the files that were read, by their paths below the directory. */
  readonly texts = new Map<string, string>();
  readonly #directory: string;
  readonly #copies: ReadonlyMap<string, string>;
  /** null if the revision does not know this firewall. */
  readonly #ownPaths: readonly string[] | null;

  constructor(directory: string, local: LocalFiles | null, node: string) {
    const own = local?.own.find(({ firewall }) => firewall === node);
    this.#directory = directory;
    this.#copies = new Map(local?.shared.map((it) => [join(directory, it.path), it.text!]));
    this.#ownPaths = own?.files.map(({ path }) => join(directory, path)) ?? null;
  }

  async pathsOf(name: string): Promise<readonly string[]> {
    const path = resolve(this.#directory, name);
    requireBelow(path, this.#directory);
    if (!isPattern(relative(this.#directory, path))) return [path];
    const own = this.#ownPaths ?? (await filesIn(dirname(path)));
    return matching(path, [...own, ...this.#copies.keys()]);
  }

  async read(path: string): Promise<string> {
    const prefersOwn = this.#ownPaths === null && existsSync(path);
    const copy = prefersOwn ? undefined : this.#copies.get(path);
    const text = copy ?? (await readBelow(path, this.#directory));
    this.texts.set(relative(this.#directory, path), text);
    return text;
  }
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
    throw new Error(`only files below ${directory} are read on a firewall`);
}
