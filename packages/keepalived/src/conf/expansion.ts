import { resolve } from 'node:path';
import { type ConfFile, ConfFiles, type Drafts, type Line } from './files.ts';
import { Budget, DEPTH_MAX, LINE_BYTES_MAX } from './limits.ts';
import { parseLoop } from './loops.ts';
import { isOwnFile, type OwnInclude, realPathOf } from './own-files.ts';
import { KeepalivedConfError, type Place, type Remarks } from './remarks.ts';
import { secretStart } from './secrets.ts';
import { firstStatement, trimBlanks, withoutComment } from './words.ts';

export interface Expansion {
  /** One statement or one brace each, without comments. */
  readonly lines: readonly Line[];
  /** The lines as they are in the files. */
  readonly written: readonly Line[];
  /** The main file and all that it includes. */
  readonly files: readonly string[];
  readonly ownIncludes: readonly OwnInclude[];
  /** The ids that `@` conditionals name, each with its first place. */
  readonly conditionals: ReadonlyMap<string, Place>;
}

/**
 * Resolves includes, conditionals, parameters and loops.
 * @param rewrite Changes each line before it is read.
 * @throws {KeepalivedConfError}
 */
export function expand(
  file: string,
  configId: string,
  remarks: Remarks,
  drafts: Drafts,
  rewrite: (line: string) => string = (line) => line,
): Expansion {
  const expander = new Expander(configId, remarks, drafts, rewrite);
  expander.readFile(file, null);
  return expander;
}

const includeForm = /^include[rmwba]?[ \t]+/;
const definitionForm = /^\$([A-Za-z_]\w*)=[ \t]*/;
/** `${NAME}`, `${_RANDOM MIN MAX}`, or `$NAME` where a word ends. */
const referenceForm = /\$(?:\{([A-Za-z_]\w*)( [ \d]*)?\}|([A-Za-z_]\w*)(?=[ \t,)]|$))/g;

class Expander implements Expansion {
  readonly lines: Line[] = [];
  readonly written: Line[] = [];
  readonly files: string[] = [];
  readonly ownIncludes: OwnInclude[] = [];
  readonly conditionals = new Map<string, Place>();
  readonly #configId: string;
  readonly #remarks: Remarks;
  readonly #rewrite: (line: string) => string;
  readonly #budget = new Budget();
  readonly #files: ConfFiles;
  readonly #open: ConfFile[] = [];
  /** The lines of each value. */
  readonly #parameters = new Map<string, string[]>();
  /** The value of a multi-line definition that is still being read. */
  #continued: string[] | null = null;
  #depth = 0;

  constructor(
    configId: string,
    remarks: Remarks,
    drafts: Drafts,
    rewrite: (line: string) => string,
  ) {
    this.#rewrite = rewrite;
    this.#configId = configId;
    this.#remarks = remarks;
    this.#files = new ConfFiles(this.#budget, remarks, drafts);
    this.#parameters.set('_INSTANCE', [configId]).set('_HASH', ['#']).set('_BANG', ['!']);
  }

  readFile(path: string, from: Place | null): void {
    const file = this.#files.read(path, from);
    if (this.#open.some(({ identity }) => identity === file.identity)) {
      throw new KeepalivedConfError(`include loop: ${path} is already being read`, from);
    }
    this.files.push(path);
    this.#open.push(file);
    for (const line of file.lines) {
      this.written.push(line);
      // keepalived's VRRP process reads a copy without comments and strips them again, so `\#` starts a comment too.
      const text = withoutComment(withoutComment(this.#rewrite(line.text)));
      if (this.#continued !== null) this.#continueDefinition(this.#continued, text);
      else if (text !== '') this.#readLine(text, line);
    }
    this.#open.pop();
  }

  get #directory(): string {
    return this.#open.at(-1)?.directory ?? '.';
  }

  #readLine(text: string, source: Line): void {
    if (++this.#depth > DEPTH_MAX) {
      const problem = `includes, loops and parameters are nested more than ${DEPTH_MAX} deep`;
      throw new KeepalivedConfError(problem, source);
    }
    const following: string[] = [];
    let rest = text;
    do rest = this.#step(rest, source, following);
    while (rest !== '');
    for (const line of following) this.#readLine(line, source);
    this.#depth -= 1;
  }

  /**
   * Handles the start of `text` and returns what is left to read.
   * @param following Receives the further lines of multi-line parameters.
   */
  #step(text: string, source: Line, following: string[]): string {
    this.#spend(text, source);
    if (text.startsWith('@')) return this.#conditional(text, source);
    if (definitionForm.test(text)) this.#define(text);
    else if (/^~(SEQ|LST)/.test(text)) this.#loop(text, source);
    else {
      const replaced = this.#substitute(text, source, following);
      if (replaced !== null) return withoutComment(replaced);
      if (includeForm.test(text)) this.#include(text, source);
      else {
        const [statement, rest] = firstStatement(text);
        const unknown = statement.endsWith('$') ? /^\{\w+\}/.exec(rest) : null;
        if (secretStart(statement) !== null) this.#remarks.conceal(source);
        if (unknown) this.#remarks.add(source, `$${unknown[0]} is not a defined parameter`);
        if (statement !== '') this.lines.push({ ...source, text: statement });
        return rest;
      }
    }
    return '';
  }

  #conditional(text: string, source: Line): string {
    const [head = '', not, id = ''] = /^@(\^?)([^ \t]*)/.exec(text) ?? [];
    if (!this.conditionals.has(id)) this.conditionals.set(id, source);
    return (id === this.#configId) === (not === '') ? trimBlanks(text.slice(head.length)) : '';
  }

  #define(text: string): void {
    const [head = '', name = ''] = definitionForm.exec(text) ?? [];
    const value: string[] = [];
    this.#parameters.set(name, value);
    this.#continueDefinition(value, text.slice(head.length));
  }

  #continueDefinition(value: string[], text: string): void {
    this.#continued = text.endsWith('\\') ? value : null;
    const line = trimBlanks(text.replace(/\\$/, ''));
    if (line !== '') value.push(line);
  }

  #loop(text: string, source: Line): void {
    const loop = parseLoop(text, (bounds) => this.#substitute(bounds, source, []) ?? bounds);
    if (loop === null) {
      this.#remarks.add(source, 'keepalived ignores this invalid loop');
      return;
    }
    for (const row of loop.rows) {
      this.#spend(loop.names.join(), source);
      for (const [i, name] of loop.names.entries()) this.#parameters.set(name, [row[i] ?? '']);
      this.#readLine(trimBlanks(loop.body), source);
    }
  }

  #include(text: string, source: Line): void {
    if (withoutComment(source.text) !== text) {
      const problem = 'keepalived does not support an include with a conditional or a parameter';
      this.#remarks.add(source, `${problem}, and may read the file twice`);
    }
    const pattern = text.replace(includeForm, '');
    const paths = isOwnFile(pattern)
      ? this.#ownFile(pattern, source)
      : this.#files.included(pattern, this.#directory, source);
    for (const path of paths) this.readFile(path, source);
  }

  /** A template includes raftwall's files before they exist. keepalived logs that, and goes on. */
  #ownFile(pattern: string, source: Place): readonly string[] {
    const path = realPathOf(resolve(this.#directory, pattern));
    this.ownIncludes.push({ file: source.file, line: source.line, path });
    return this.#files.has(path, source) ? [path] : [];
  }

  /** Replaces parameters from left to right, also those in the inserted values. Null: there are none. */
  #substitute(original: string, source: Line, following: string[]): string | null {
    let text: string | null = null;
    referenceForm.lastIndex = 0;
    for (;;) {
      const current: string = text ?? original;
      const match = referenceForm.exec(current);
      if (match === null) return text;
      const value = this.#valueOf(match[1] ?? match[3] ?? '', match[2]);
      const after = current.slice(referenceForm.lastIndex);
      if (value === undefined || (value.length > 1 && after !== '')) continue;
      const [first = ''] = value;
      text = current.slice(0, match.index) + first + after;
      this.#spend(text, source, Math.max(1, value.length));
      if (Buffer.byteLength(text) > LINE_BYTES_MAX) {
        const problem = `parameters make this line longer than keepalived's ${LINE_BYTES_MAX} bytes`;
        throw new KeepalivedConfError(problem, source);
      }
      if (value.length > 1) following.unshift(...value.slice(1));
      // An inserted loop defines its own parameters first.
      if (first.startsWith('~')) return text;
      referenceForm.lastIndex = match.index;
    }
  }

  #valueOf(name: string, numbers: string | undefined): readonly string[] | undefined {
    const defined = this.#parameters.get(name);
    // The number that keepalived drew is unknown, and the lowest is as valid as any other.
    if (name === '_RANDOM' && !defined) return [/\d+/.exec(numbers ?? '')?.[0] ?? '0'];
    if (numbers?.trim()) return undefined;
    return defined ?? (name === '_PWD' ? [this.#directory] : undefined);
  }

  #spend(text: string, place: Place, steps = 1): void {
    this.#budget.spend('steps', steps, place);
    this.#budget.spend('characters', text.length, place);
  }
}
