import { type Command, forEachChild, parse, type Redirect, type SyntaxNode } from 'unbash';
import { type Effect, effect, type Span, throughCall } from './effects.ts';
import { isLog, operandsOf } from './known-commands.ts';
import { type ShellValues, UNKNOWN } from './shell-values.ts';

/** The effects of a command that is not a function. */
export type CommandReader = (
  command: readonly string[],
  at: Span,
  shell: ShellReader,
) => readonly Effect[];
type Locate = (range: { readonly pos: number; readonly end: number }) => Span;

interface ShellFunction {
  readonly name: string;
  readonly body: SyntaxNode;
  readonly locate: Locate;
}

/** Beyond this, only the functions that have not been read yet are followed. */
const functionCallsMax = 300;

/** Reads the code of one shell process, through all its branches. It runs nothing. */
export class ShellReader {
  readonly values: ShellValues;
  readonly #readCommand: CommandReader;
  readonly #functions: ShellFunction[] = [];
  readonly #running = new Set<ShellFunction>();
  readonly #seen = new Set<ShellFunction>();
  #functionCalls = 0;

  constructor(values: ShellValues, readCommand: CommandReader) {
    this.values = values;
    this.#readCommand = readCommand;
  }

  readFile(file: string, text: string): readonly Effect[] {
    const starts = [0, ...Array.from(text.matchAll(/\n/g), ({ index }) => index + 1)];
    const lineAt = (offset: number): number => starts.findLastIndex((it) => it <= offset) + 1;
    const locate: Locate = ({ pos, end }) => ({ file, line: lineAt(pos), lastLine: lineAt(end) });
    return this.#visit(parse(text), locate);
  }

  /** For code in an argument, as after `sh -c`. */
  readInline(text: string, at: Span): readonly Effect[] {
    return this.#visit(parse(text), () => at);
  }

  #visit(node: SyntaxNode, locate: Locate): readonly Effect[] {
    if (node.type === 'Function') {
      this.#functions.push({ name: node.name.value, body: node.body, locate });
      return [];
    }
    if (node.type === 'Assignment') this.values.assign(node);
    if (node.type === 'For') {
      const values = node.wordlist ? this.values.expand(node.wordlist).flat() : [UNKNOWN];
      this.values.add(node.name.value, values);
    }
    // The positions inside escaped backticks are not those of the file.
    const isDecoded = node.type === 'CommandExpansion' && node.script?.source !== undefined;
    const locateChild: Locate = isDecoded ? () => locate(node) : locate;
    const inner: (readonly Effect[])[] = [];
    const visitChildren = (): void =>
      forEachChild(node, (child) => inner.push(this.#visit(child, locateChild)));
    if (node.type === 'CompoundList' || node.type === 'AndOr') this.values.inBranch(visitChildren);
    else visitChildren();
    return [...inner.flat(), ...this.#effectsOf(node, locate)];
  }

  #effectsOf(node: SyntaxNode, locate: Locate): readonly Effect[] {
    if (node.type === 'Command') return this.#command(node, locate(node));
    if (node.type === 'Redirect') return this.#redirect(node, locate(node));
    if (node.type === 'TestUnary') {
      const operands = this.values.expand([node.operand]).flat();
      return this.#readCommand(['test', ...operands], locate(node), this);
    }
    const error = node.type === 'Script' ? node.errors?.[0] : undefined;
    if (error === undefined) return [];
    const at = locate({ pos: error.pos, end: error.pos });
    return [effect('unchecked', at, 'the shell syntax is invalid')];
  }

  #redirect({ operator, target }: Redirect, at: Span): readonly Effect[] {
    if (target === undefined || !operator.includes('>')) return [];
    if (operator === '>&' && /^(\d+|-)$/.test(target.value)) return [];
    const paths = this.values.expand([target]).flat();
    if (paths.every((it) => isLog(it, operator.endsWith('>>')))) return [];
    return [effect('own', at, `${operator} ${target.text}`)];
  }

  #command({ name, args }: Command, at: Span): readonly Effect[] {
    if (name === undefined) return [];
    const words = [name, ...args.filter((it) => it.type === 'Word')];
    return this.values.expand(words).flatMap((command) => {
      const [program = '', ...rest] = command;
      this.#trackBuiltin(program, rest);
      const isComputed = program.includes(UNKNOWN);
      const functions = this.#functions.filter((it) => isComputed || it.name === program);
      const effects = functions.flatMap((it) =>
        isComputed && this.#seen.has(it) ? [] : this.#callFunction(it, rest, at),
      );
      if (functions.length > 0 && !isComputed) return throughCall(effects, at, program);
      if (program === UNKNOWN && /conntrackd/i.test(name.text))
        effects.push(effect('call', at, name.text));
      return [...effects, ...this.#readCommand(command, at, this)];
    });
  }

  #trackBuiltin(name: string, args: readonly string[]): void {
    const { values } = this;
    if (name === 'cd') values.add('PWD', operandsOf(args));
    if (name === 'read') for (const it of operandsOf(args)) values.add(it, [UNKNOWN]);
    const setsArguments = name === 'set' && !/^[-+]\w/.test(args[0] ?? '');
    if (name === 'shift' || setsArguments) values.forgetPositions(args);
  }

  #callFunction(callee: ShellFunction, args: readonly string[], at: Span): readonly Effect[] {
    this.#functionCalls += 1;
    const isOverLimit = this.#functionCalls > functionCallsMax && this.#seen.has(callee);
    if (this.#running.has(callee) || isOverLimit)
      return [effect('unchecked', at, `${callee.name} calls itself, or is called too often`)];
    const { positional } = this.values;
    this.#seen.add(callee);
    this.#running.add(callee);
    this.values.positional = [...positional.slice(0, 1), ...args];
    const effects = this.#visit(callee.body, callee.locate);
    this.values.positional = positional;
    this.#running.delete(callee);
    return effects;
  }
}
