import type { RulesOrigin } from '@raftwall/admin-api/client';
import { messageOf } from '../runtime/failure-text.ts';
import { inSlices } from '../runtime/pacing.ts';
import { lineAt, placeIn, Script, wholeFile } from './script.ts';
import { PlacedError, type Statement, statementsOf } from './statements.ts';

/** Of all that one ruleset includes. A file that includes itself ends at the number of files. */
export const includeLimits = {
  bytes: 16 * 1024 * 1024,
  files: 256,
  statements: 1_024,
  nameLength: 1_024,
} as const;

/** The files that a ruleset can include. */
export interface IncludeSource {
  /**
   * @param name the argument of `include`
   * @param parent the included file that has the statement; null for the ruleset itself
   * @returns null if the statement stays as it is
   */
  pathsOf(name: string, parent: string | null): Promise<readonly string[] | null>;
  read(path: string): Promise<string>;
}

const restOfLine = /[ \t]*;?[ \t]*\n?/y;

/**
 * Replaces each `include` by the files that it names.
 * @throws {Error} With the file and the line.
 */
export async function withIncludes(
  text: string,
  origins: readonly RulesOrigin[],
  source: IncludeSource,
): Promise<Script> {
  const expansion = new Expansion(source);
  await expansion.add(text, origins, null);
  const { script } = expansion;
  if (script.text === '') script.add('', origins, 1);
  return script;
}

/** Two files that are joined may form an `include` that neither has. @throws {Error} If nft could open a file. */
export async function requireNoIncludes({ text, origins }: Script): Promise<void> {
  if (!text.includes('include')) return;
  await visitIncludes(text, origins, ({ start }) => {
    throw new PlacedError(start, 'an include must be complete in one file');
  });
}

class Expansion {
  readonly script = new Script();
  readonly #source: IncludeSource;
  #statements = 0;
  #files = 0;
  #bytes = 0;

  constructor(source: IncludeSource) {
    this.#source = source;
  }

  async add(text: string, origins: readonly RulesOrigin[], path: string | null): Promise<void> {
    let from = 0;
    let line = 1;
    const moveTo = (offset: number): string => {
      const part = text.slice(from, offset);
      line += lineAt(part, part.length) - 1;
      from = offset;
      return part;
    };
    const addUntil = (offset: number): void => {
      const firstLine = line;
      const part = moveTo(offset);
      if (part.includes('\n') || part.trim() !== '')
        this.script.add(withoutLineEnd(part), origins, firstLine);
    };
    for (const { words, start, end } of await this.#includesOf(text, origins)) {
      const fail = (cause: unknown): never => {
        const place = placeIn(origins, lineAt(text, start));
        throw new Error(`${place}: ${words.join(' ')}: ${messageOf(cause)}`);
      };
      const paths = await this.#source.pathsOf(words[1]!.slice(1, -1), path).catch(fail);
      if (paths === null) continue;
      addUntil(start);
      for (const it of paths) await this.add(await this.#read(it).catch(fail), wholeFile(it), it);
      restOfLine.lastIndex = end;
      moveTo(end + restOfLine.exec(text)![0].length);
    }
    addUntil(text.length);
  }

  async #includesOf(text: string, origins: readonly RulesOrigin[]): Promise<Statement[]> {
    const { statements, nameLength } = includeLimits;
    const includes: Statement[] = [];
    const isPlainRuleset = this.#files === 0 && !text.includes('include');
    if (isPlainRuleset) return includes;
    await visitIncludes(text, origins, (it) => {
      this.#statements += 1;
      if (this.#statements > statements)
        throw new PlacedError(it.start, `a ruleset may have ${statements} include statements`);
      if (it.words[1]!.length > nameLength)
        throw new PlacedError(it.start, `a file name may have ${nameLength} characters`);
      includes.push(it);
    });
    return includes;
  }

  async #read(path: string): Promise<string> {
    const { files, bytes } = includeLimits;
    const text = await this.#source.read(path);
    this.#files += 1;
    this.#bytes += Buffer.byteLength(text);
    if (this.#files > files || this.#bytes > bytes)
      throw new Error(
        `a ruleset may include ${files} files with ${bytes} bytes in total. Does a file include itself?`,
      );
    return text;
  }
}

async function visitIncludes(
  text: string,
  origins: readonly RulesOrigin[],
  visit: (include: Statement) => void,
): Promise<void> {
  try {
    await inSlices(statementsOf(text), (it) => it.words[0] === 'include' && visit(it));
  } catch (error) {
    if (!(error instanceof PlacedError)) throw error;
    throw new Error(`${placeIn(origins, lineAt(text, error.offset))}: ${error.message}`);
  }
}

/** The indentation of an `include` goes with the line end before it. */
function withoutLineEnd(part: string): string {
  const at = part.lastIndexOf('\n');
  return at >= 0 && part.slice(at).trim() === '' ? part.slice(0, at) : part;
}
