import { NFT_FAMILIES } from '@raftwall/netlink/constants';
import { isOwnTable } from '../config/table-names.ts';
import { inSlices } from '../runtime/pacing.ts';
import { PlacedError, type Statement, statementsOf } from './statements.ts';

/** What a ruleset does to the tables of a kernel. A table is written as `FAMILY NAME`. */
export interface Outline {
  /** Those that it declares or deletes. A load replaces each as a whole. */
  readonly tables: readonly string[];
  /** The families of its `flush ruleset`. */
  readonly flushed: readonly string[];
  /** The text with spaces in place of `flush ruleset`, which would remove raftwall's tables too. */
  readonly body: string;
  /** The first statement for another table. It may be a typing error, so nft's own errors come first. */
  readonly foreignChange: PlacedError | null;
}

const verbs = ['add', 'create', 'insert', 'replace', 'delete', 'destroy', 'flush', 'rename'];
const variableWords = ['define', 'redefine', 'undefine'];
const queries = ['list', 'get', 'reset', 'monitor', 'describe', 'import', 'export'];
const objects = /^(rule|chain|set|map|element|flowtable|counter|quota|limit|secmark|synproxy)$/;

/**
 * @param text without includes
 * @throws {PlacedError} If a statement cannot be part of a ruleset.
 */
export async function outlineOf(text: string): Promise<Outline> {
  const tables = new Set<string>();
  const flushed = new Set<string>();
  let body = '';
  let foreignChange: PlacedError | null = null;
  const visit = (statement: Statement): void => {
    const { words, start, end } = statement;
    if (variableWords.includes(words[0]!)) return;
    if (queries.includes(words[0]!))
      throw new PlacedError(start, `the command ${words[0]} does not belong in a ruleset`);
    const [kind = '', ...rest] = verbs.includes(words[0]!) ? words.slice(1) : words;
    if (kind === 'table') tables.add(declaredTable(rest, start));
    else if (words[0] === 'flush' && kind === 'ruleset') {
      if (tables.size > 0)
        throw new PlacedError(start, 'flush ruleset must come before all tables');
      for (const family of flushedFamilies(rest, start)) flushed.add(family);
      body += text.slice(body.length, start) + text.slice(start, end).replace(/[^\n]/g, ' ');
    } else foreignChange ??= unlessDeclared(changedTable(kind, rest), tables, start);
  };
  await inSlices(statementsOf(text), visit);
  body += text.slice(body.length);
  return { tables: [...tables], flushed: [...flushed], body, foreignChange };
}

/** Commands that remove these tables, whether they exist or not. */
export function removalOf(tables: readonly string[]): string {
  return tables.map((it) => `table ${it}\ndelete table ${it}\n`).join('');
}

function isFamily(word: string | undefined): word is string {
  return word !== undefined && Object.hasOwn(NFT_FAMILIES, word);
}

function tableIn(words: readonly string[]): string {
  const [family, name = ''] = isFamily(words[0]) ? words : ['ip', ...words];
  return `${family} ${name.replaceAll('"', '')}`;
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

function flushedFamilies(words: readonly string[], start: number): readonly string[] {
  if (words.length === 0) return Object.keys(NFT_FAMILIES);
  if (words.length === 1 && isFamily(words[0])) return words;
  throw new PlacedError(start, 'flush ruleset takes only a family, such as inet');
}

/** @returns null for a statement that nft will refuse */
function changedTable(kind: string, rest: readonly string[]): string | null {
  if (objects.test(kind)) return tableIn(rest);
  if (kind === 'ct') return tableIn(rest.slice(1));
  // A rule needs no keyword.
  return rest.length >= 2 ? tableIn([kind, ...rest]) : null;
}

function unlessDeclared(
  table: string | null,
  tables: Set<string>,
  start: number,
): PlacedError | null {
  if (table === null || tables.has(table)) return null;
  return new PlacedError(
    start,
    `the table ${table} is not declared before this line. A ruleset can change only its own tables`,
  );
}
