import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Assignment, ParameterExpansionPart, ParsedScript, Word, WordPart } from 'unbash';

/** Stands for text that is known only when the script runs. */
export const UNKNOWN = '\ufffd';
/** Separates the arguments that one word expands to. */
const SEPARATOR = '\0';
const valuesMax = 64;
const valueLengthMax = 4096;

/** The values that a shell's words can have. Any branch may run, so a variable keeps every value that it was given. */
export class ShellValues {
  /** `$0`, `$1` and so on. */
  positional: readonly string[];
  readonly #variables: Map<string, readonly string[]>;

  constructor(positional: readonly string[], parent?: ShellValues) {
    this.positional = positional;
    this.#variables = new Map(parent ? parent.#variables : []);
  }

  add(name: string, values: readonly string[]): void {
    this.#variables.set(name, limited([...(this.#variables.get(name) ?? []), ...values]));
  }

  assign({ name, value, append }: Assignment): void {
    if (append) this.add(name, [UNKNOWN]);
    const words = value.type === 'Word' ? [value] : value.elements;
    const separator = value.type === 'Word' ? ' ' : SEPARATOR;
    this.add(
      name,
      this.expand(words).map((it) => it.join(separator)),
    );
  }

  /** Reads code that may not run. A variable that only this code sets may be empty afterwards. */
  inBranch(read: () => void): void {
    const known = this.#variables.size;
    read();
    for (const name of [...this.#variables.keys()].slice(known)) this.add(name, ['']);
  }

  /** After `shift` or `set`, any of the arguments may be the first. */
  forgetPositions(added: readonly string[]): void {
    const [script = '', ...old] = this.positional;
    this.positional = [script, [UNKNOWN, ...old, ...added].join(SEPARATOR)];
  }

  get(name: string): readonly string[] {
    if (name === '@' || name === '*') return [this.positional.slice(1).join(SEPARATOR)];
    if (/^\d+$/.test(name)) return [this.positional[Number(name)] ?? UNKNOWN];
    if (name === 'BASH_SOURCE') return this.get('0');
    return this.#variables.get(name) ?? [UNKNOWN];
  }

  /** Each list of arguments that the words can become. */
  expand(words: readonly Word[]): readonly (readonly string[])[] {
    const lists = combined(
      words.map((it) => this.#word(it)),
      SEPARATOR,
    );
    return lists.map((list) => list.split(SEPARATOR).filter((it) => it !== ''));
  }

  #word({ parts, value }: Word): readonly string[] {
    if (parts === undefined) return [value];
    const split = (part: WordPart): readonly string[] =>
      part.type.endsWith('Expansion')
        ? this.#part(part).map((it) => it.replace(/\s+/g, SEPARATOR))
        : this.#part(part);
    return combined(parts.map(split), '');
  }

  #part(part: WordPart): readonly string[] {
    switch (part.type) {
      case 'DoubleQuoted':
        return combined(
          part.parts.map((it) => this.#part(it)),
          '',
        );
      case 'SimpleExpansion':
        return this.get(part.text.slice(1));
      case 'ParameterExpansion':
        return this.#parameter(part);
      case 'CommandExpansion':
        return this.#output(part.script);
      default:
        return ['value' in part ? part.value : UNKNOWN];
    }
  }

  #parameter({
    parameter,
    prefix,
    index,
    operation,
    text,
  }: ParameterExpansionPart): readonly string[] {
    if (prefix !== undefined || !/^[@*0]$/.test(index?.text ?? '0')) return [UNKNOWN];
    const values = this.get(parameter);
    if (operation === undefined) return values;
    if (text.endsWith('%/*}')) return values.map(directoryOf);
    if (operation.type !== 'Default' || !/[-=]/.test(operation.operator)) return [UNKNOWN];
    // keepalived sets no variables, so one that the scripts do not set has its default.
    const isUnset = /^[a-z_]/i.test(parameter) && !this.#variables.has(parameter);
    const result = [...(isUnset ? [] : values), ...this.#word(operation.operand)];
    if (operation.operator.endsWith('=')) this.add(parameter, result);
    return result;
  }

  /** Knows the usual ways in which a script finds a program, or its own directory. */
  #output(script: ParsedScript | undefined): readonly string[] {
    const first = script?.commands[0]?.command;
    const command = first?.type === 'AndOr' ? first.commands[0] : first;
    if (command?.type !== 'Command' || command.name === undefined) return [UNKNOWN];
    const words = [command.name, ...command.args.filter((it) => it.type === 'Word')];
    return this.expand(words).map(([program = '', ...args]) => {
      const [name, last] = [basename(program), args.at(-1) ?? UNKNOWN];
      if (name === 'dirname') return directoryOf(last);
      if (/^(readlink|realpath)$/.test(name)) return existsSync(last) ? realpathSync(last) : last;
      return /^(which|command|type|cd)$/.test(name) ? last : UNKNOWN;
    });
  }
}

function directoryOf(path: string): string {
  return path.includes(UNKNOWN) ? UNKNOWN : dirname(path);
}

/** Each way to join one value of every list. */
function combined(lists: readonly (readonly string[])[], separator: string): readonly string[] {
  return lists.reduce(
    (heads, tails) => limited(heads.flatMap((head) => tails.map((it) => head + separator + it))),
    [''],
  );
}

function limited(values: readonly string[]): readonly string[] {
  const unique = [...new Set(values.map((it) => (it.length > valueLengthMax ? UNKNOWN : it)))];
  return unique.length > valuesMax ? [...unique.slice(0, valuesMax), UNKNOWN] : unique;
}
