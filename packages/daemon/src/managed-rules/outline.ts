import { NFT_FAMILIES, SCRATCH_TABLE } from '@raftwall/netlink/constants';
import { isOwnTable } from '../config/table-names.ts';
import { inSlices } from '../runtime/pacing.ts';
import { Jumps } from './jumps.ts';
import { PlacedError, type Statement, statementsOf } from './statements.ts';

/** Offsets in a text. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** A text, and the offset of the statement that it stands for. */
interface Placed {
  readonly text: string;
  readonly at: number;
}

/** What a ruleset has in one table. */
export interface TableOutline {
  /** All its statements. */
  readonly parts: Span[];
  /** Its chains, sets and other objects, as in `chain input`. */
  readonly objects: Set<string>;
  /** By the name of a set: the statements that give it its elements. */
  readonly fillers: Map<string, Span[]>;
  /** By the name of a set: the offset of the brace that ends its declaration. */
  readonly setEnds: Map<string, number>;
  /** Its sets and its empty chains, as statements for the scratch table. They affect no packet. */
  readonly skeleton: Placed[];
}

/** What a ruleset does to the tables of a kernel. A table is written as `FAMILY NAME`. */
export interface Outline {
  /** A load replaces each as a whole. */
  readonly tables: ReadonlyMap<string, TableOutline>;
  /** The definitions outside all tables. */
  readonly variables: readonly Placed[];
  /** The tables that it deletes, and does not declare again. */
  readonly deleted: readonly string[];
  /** The families of its `flush ruleset`. */
  readonly flushed: readonly string[];
  /** The text with spaces in place of `flush ruleset`, `delete table` and `list`. raftwall removes tables itself. */
  readonly body: string;
  /** By the kernel at each load, at most. */
  readonly validatedRules: number;
  /** The first statement for another table. It may be a typing error, so nft's own errors come first. */
  readonly foreignChange: PlacedError | null;
}

/** nft needs memory and time for each table, however empty it is. */
const tablesMax = 256;

const verbs = ['add', 'create', 'insert', 'replace', 'delete', 'destroy', 'flush', 'rename'];
const variableWords = ['define', 'redefine', 'undefine'];
const queries = ['get', 'reset', 'monitor', 'describe', 'import', 'export'];
const objectKinds =
  /^(chain|set|map|flowtable|counter|quota|limit|secmark|synproxy|ct (helper|timeout|expectation))$/;

/**
 * @param text without includes
 * @throws {PlacedError} If a statement cannot be part of a ruleset.
 */
export async function outlineOf(text: string): Promise<Outline> {
  const reader = new OutlineReader(text);
  await inSlices(reader.read());
  return reader.outline;
}

/** @param set `FAMILY TABLE SET` @returns the outline of its table, and its own name */
export function placeOfSet({ tables }: Outline, set: string): [TableOutline | undefined, string] {
  const cut = set.lastIndexOf(' ');
  return [tables.get(set.slice(0, cut)), set.slice(cut + 1)];
}

/** The text with spaces in these spans, so that no line moves. */
export function blanked(text: string, spans: readonly Span[]): string {
  let result = '';
  for (const { start, end } of spans.toSorted((a, b) => a.start - b.start)) {
    if (end <= result.length) continue;
    result += text.slice(result.length, start);
    result += text.slice(result.length, end).replace(/[^\n]+/g, (it) => ' '.repeat(it.length));
  }
  return result + text.slice(result.length);
}

/** A file with the variables, and with the sets of one table in the scratch table. */
export function skeletonOf({ variables }: Outline, { skeleton }: TableOutline): string {
  const statements = [...variables, ...skeleton].sort((a, b) => a.at - b.at);
  return statements.map(({ text }) => text).join('\n');
}

/** Commands that remove these tables, whether they exist or not. */
export function removalOf(tables: readonly string[]): string {
  return tables.map((it) => `table ${it}\ndelete table ${it}\n`).join('');
}

/** A statement up to the start of the next one. `inside` is the text between its braces. */
interface Part extends Span {
  readonly words: readonly string[];
  readonly inside: Span | null;
}

interface ReadTable extends TableOutline {
  readonly jumps: Jumps;
}

class OutlineReader {
  readonly #text: string;
  readonly #tables = new Map<string, ReadTable>();
  readonly #deleted = new Set<string>();
  readonly #flushed = new Set<string>();
  readonly #variables: Placed[] = [];
  readonly #variableJumps = new Jumps();
  readonly #leftOut: Span[] = [];
  #foreignChange: PlacedError | null = null;

  constructor(text: string) {
    this.#text = text;
  }

  get outline(): Outline {
    const counts = [...this.#tables.values()].map((it) =>
      it.jumps.validatedRules(this.#variableJumps),
    );
    return {
      tables: this.#tables,
      variables: this.#variables,
      deleted: [...this.#deleted].filter((it) => !this.#tables.has(it)),
      flushed: [...this.#flushed],
      body: blanked(this.#text, this.#leftOut),
      validatedRules: counts.reduce((sum, it) => sum + it, 0),
      foreignChange: this.#foreignChange,
    };
  }

  *read(): Generator<void> {
    for (const part of this.#partsIn({ start: 0, end: this.#text.length })) {
      const [first = ''] = part.words;
      const verb = verbs.includes(first) ? first : '';
      const words = part.words.slice(verb === '' ? 0 : 1);
      if (queries.includes(first))
        throw new PlacedError(part.start, `the command ${first} does not belong in a ruleset`);
      if (first === 'list') this.#leftOut.push(part);
      else if (variableWords.includes(first)) this.#readVariable(part);
      else if (verb === 'flush' && words[0] === 'ruleset') this.#readFlush(part, words.slice(1));
      else if (words[0] === 'table') yield* this.#readTable(part, verb, words.slice(1));
      else this.#readCommand(part, verb, words);
      yield;
    }
  }

  #readVariable(part: Part): void {
    const text = this.#textOf(part);
    this.#variables.push({ text, at: part.start });
    this.#variableJumps.add(`$${part.words[1]}`, text);
  }

  #readFlush(part: Part, words: readonly string[]): void {
    if (this.#tables.size > 0)
      throw new PlacedError(part.start, 'flush ruleset must come before all tables');
    if (words.length > 1 || !words.every(isFamily))
      throw new PlacedError(part.start, 'flush ruleset takes only a family, such as inet');
    for (const family of words.length > 0 ? words : Object.keys(NFT_FAMILIES))
      this.#flushed.add(family);
    this.#leftOut.push(part);
  }

  *#readTable(part: Part, verb: string, words: readonly string[]): Generator<void> {
    const name = declaredTable(words, part.start);
    if (!this.#tables.has(name)) {
      const skeleton = [{ text: `table ${scratchOf(name)}`, at: part.start }];
      this.#tables.set(name, {
        objects: new Set(),
        fillers: new Map(),
        setEnds: new Map(),
        skeleton,
        parts: [],
        jumps: new Jumps(),
      });
    }
    if (this.#tables.size + this.#deleted.size > tablesMax)
      throw new PlacedError(part.start, `a ruleset may have ${tablesMax} tables`);
    const table = this.#tables.get(name)!;
    table.parts.push(part);
    if (verb === 'delete' || verb === 'destroy') {
      for (const it of table.parts) this.#leftOut.push(it);
      this.#tables.delete(name);
      this.#deleted.add(name);
    } else if (part.inside !== null) {
      addToSkeleton(table, part, `table ${scratchOf(name)} {`);
      for (const inner of this.#partsIn(part.inside)) {
        this.#readObject(table, inner);
        yield;
      }
      table.skeleton.push({ text: '}', at: part.inside.end });
    }
  }

  /** A statement between the braces of a table. */
  #readObject(table: ReadTable, part: Part): void {
    const [kind, name = ''] = kindAndRest(part.words);
    if (variableWords.includes(kind)) {
      addToSkeleton(table, part, this.#textOf(part));
      table.jumps.add(`$${name}`, this.#textOf(part));
    }
    if (!objectKinds.test(kind)) return;
    this.#noteJumps(table, kind, name, part);
    this.#noteObject(table, kind, unquoted(name), part);
    if (kind === 'chain') addToSkeleton(table, part, `chain ${name} {\n}`);
    else if (kind !== 'flowtable') addToSkeleton(table, part, this.#textOf(part));
  }

  /** A statement such as `add set inet fw banned { }`. A rule needs no keyword. */
  #readCommand(part: Part, verb: string, words: readonly string[]): void {
    const [kind, ...rest] = kindAndRest(words);
    const hasKeyword = objectKinds.test(kind) || kind === 'element' || kind === 'rule';
    // nft will refuse it.
    if (!hasKeyword && words.length < 3) return;
    const names = hasKeyword ? rest : words;
    const objectAt = isFamily(names[0]) ? 2 : 1;
    const [name, object = ''] = [tableIn(names), names[objectAt]];
    const table = this.#tables.get(name);
    if (table === undefined) {
      const message = `the table ${name} is not declared before this line. A ruleset can change only its own tables`;
      this.#foreignChange ??= new PlacedError(part.start, message);
      return;
    }
    table.parts.push(part);
    this.#noteJumps(table, hasKeyword ? kind : 'rule', object, part);
    if (!hasKeyword || kind === 'rule') return;
    const isFiller = kind === 'element' || (verb === 'flush' && /^(set|map)$/.test(kind));
    if (isFiller) addFiller(table, unquoted(object), part);
    else this.#noteObject(table, kind, unquoted(object), part);
    const head = `${verb} ${kind} ${scratchOf(name)} ${object}`;
    if (kind === 'chain') addToSkeleton(table, part, `add chain ${scratchOf(name)} ${object}`);
    else if (kind !== 'flowtable')
      addToSkeleton(
        table,
        part,
        head + this.#textAfter(part.words.length - names.length + objectAt, part),
      );
  }

  #noteJumps({ jumps }: ReadTable, kind: string, name: string, part: Part): void {
    if (kind === 'chain' || kind === 'rule') jumps.add(unquoted(name), this.#textOf(part));
    if (kind === 'map' || kind === 'element') jumps.add(`@${unquoted(name)}`, this.#textOf(part));
  }

  #noteObject(table: TableOutline, kind: string, name: string, { inside }: Part): void {
    table.objects.add(`${kind} ${name}`);
    if (inside === null || (kind !== 'set' && kind !== 'map')) return;
    if (!table.setEnds.has(name)) table.setEnds.set(name, inside.end);
    for (const it of this.#partsIn(inside))
      if (it.words[0] === 'elements') addFiller(table, name, it);
  }

  #textOf({ start, end }: Span): string {
    return this.#text.slice(start, end).trim();
  }

  /** The rest of a statement, after one of its words. */
  #textAfter(wordAt: number, { words, start, end }: Part): string {
    let at = start;
    for (const it of words.slice(0, wordAt + 1)) at = this.#text.indexOf(it, at) + it.length;
    return this.#text.slice(at, end).trimEnd();
  }

  *#partsIn(span: Span): Generator<Part> {
    const text = this.#text.slice(span.start, span.end);
    const partOf = ({ words, start, end }: Statement, next: number): Part => {
      const brace = text[end - 1] === '}' ? text.indexOf('{', start) : -1;
      const hasBraces = brace >= 0 && brace < end;
      const inside = hasBraces
        ? { start: span.start + brace + 1, end: span.start + end - 1 }
        : null;
      return { words, start: span.start + start, end: span.start + next, inside };
    };
    let last: Statement | null = null;
    for (const statement of statementsOf(text)) {
      if (last !== null) yield partOf(last, statement.start);
      last = statement;
    }
    if (last !== null) yield partOf(last, text.length);
  }
}

function addToSkeleton({ skeleton }: TableOutline, { start }: Span, text: string): void {
  skeleton.push({ text, at: start });
}

function addFiller({ fillers }: TableOutline, set: string, span: Span): void {
  if (!fillers.has(set)) fillers.set(set, []);
  fillers.get(set)!.push(span);
}

/** The scratch table in the family of this table. */
export function scratchOf(table: string): string {
  return `${table.split(' ')[0]} ${SCRATCH_TABLE}`;
}

function kindAndRest([first = '', ...rest]: readonly string[]): [string, ...string[]] {
  return first === 'ct' ? [`ct ${rest[0]}`, ...rest.slice(1)] : [first, ...rest];
}

function isFamily(word: string | undefined): word is string {
  return word !== undefined && Object.hasOwn(NFT_FAMILIES, word);
}

function unquoted(word: string): string {
  return word.replaceAll('"', '');
}

function tableIn(words: readonly string[]): string {
  const [family, name = ''] = isFamily(words[0]) ? words : ['ip', ...words];
  return `${family} ${unquoted(name)}`;
}

function declaredTable(words: readonly string[], start: number): string {
  const table = tableIn(words);
  const name = table.slice(table.indexOf(' ') + 1);
  if (!/^[A-Za-z_.][\w./-]*$/.test(name) || name === 'handle')
    throw new PlacedError(start, 'a table needs a plain name, as in: table inet filter');
  if (isOwnTable(name))
    throw new PlacedError(start, `the table ${table} is raftwall's own. Remove it from the file`);
  return table;
}
