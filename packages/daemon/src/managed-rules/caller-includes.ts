import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { basename, dirname, isAbsolute, normalize, resolve } from 'node:path';
import { type LocalRulesFiles, type RulesRequest, rulesBytesMax } from '@raftwall/admin-api/client';
import { readTextFile } from '../config/text-file.ts';
import { filesIn, isPattern, matching } from './include-patterns.ts';
import { type IncludeSource, withIncludes } from './includes.ts';
import { wholeFile } from './script.ts';

export interface CompleteRules extends Pick<RulesRequest, 'text' | 'name' | 'origins'> {
  readonly warnings: readonly string[];
}

/** Where nft searches for a relative name. */
const nftIncludePath = '/etc';

/**
 * For the CLI: puts the included files into a ruleset, with the rights of this process. Includes of rules.d stay.
 * @param file null for standard input
 * @param local the files in the firewalls' rules.d; null for a text without includes
 * @throws {Error} With the file and the line.
 */
export async function withCallerIncludes(
  text: string,
  file: string | null,
  local: LocalRulesFiles | null,
): Promise<CompleteRules> {
  const name = file === null ? 'stdin' : basename(file);
  if (local === null) return { text, name, warnings: [] };
  const source = new CallerSource(file, local);
  const script = await withIncludes(text, wholeFile(name), source);
  if (Buffer.byteLength(script.text) > rulesBytesMax)
    throw new Error(`${name} and its includes are larger than the limit of ${rulesBytesMax} bytes`);
  return { text: script.text, name, origins: script.origins, warnings: [...source.warnings] };
}

class CallerSource implements IncludeSource {
  readonly warnings = new Set<string>();
  readonly #file: string | null;
  readonly #local: LocalRulesFiles;

  constructor(file: string | null, local: LocalRulesFiles) {
    this.#file = file;
    this.#local = local;
  }

  async pathsOf(name: string, parent: string | null): Promise<readonly string[] | null> {
    if (isAbsolute(name)) {
      if (this.#isLocal(normalize(name))) return null;
      const paths = isPattern(name) ? await existing(normalize(name)) : [name];
      if (paths.length === 0) this.warnings.add(`include "${name}" matches no file`);
      return paths;
    }
    const found = await this.#search(name, parent ?? this.#file);
    const isInLocal = isPattern(name)
      ? matching(normalize(name), this.#local.files).length > 0
      : this.#local.files.includes(normalize(name));
    if (!isInLocal) return found.length > 0 ? found : null;
    if (found.length > 0)
      this.warnings.add(`include "${name}" reads ${this.#local.directory}, and not ${found[0]}`);
    return null;
  }

  async read(path: string): Promise<string> {
    if (!existsSync(path)) throw new Error(`${path} does not exist, or you have no access to it`);
    if (!(await stat(path)).isFile()) throw new Error(`${path} is not a file`);
    return await readTextFile(path, rulesBytesMax);
  }

  /** Beside the including file, and then where nft searches. */
  async #search(name: string, including: string | null): Promise<readonly string[]> {
    const beside = including === null ? [] : [dirname(including)];
    for (const directory of [...beside, /^\.\.?\//.test(name) ? '.' : nftIncludePath]) {
      const path = resolve(directory, name);
      const paths = this.#isLocal(path) ? [] : await existing(path);
      if (paths.length > 0) return paths;
    }
    return [];
  }

  #isLocal(path: string): boolean {
    return path.startsWith(`${this.#local.directory}/`);
  }
}

async function existing(path: string): Promise<string[]> {
  if (/[*?]/.test(basename(path))) return matching(path, await filesIn(dirname(path)));
  return existsSync(path) ? [path] : [];
}
