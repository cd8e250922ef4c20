// Tables as nft lists them.
import { listTables } from '@raftwall/netlink/internal';
import { isOwnTable } from '../config/table-names.ts';
import { inSlices } from '../runtime/pacing.ts';
import { runTool } from '../runtime/tool-output.ts';
import { elementsIn, type SetElement, uptimeMs } from './elements/element.ts';

/** A chain, a set or another object of a table. */
export interface ListedObject {
  readonly kind: string;
  readonly name: string;
  /** For `nft -f`. A set has its elements in it only if it is constant. */
  readonly text: string;
  /** null unless it is a set or a map whose elements can change. */
  readonly set: ListedSet | null;
}

export interface ListedSet {
  /** Its type, flags and options. */
  readonly header: string;
  /** The elements, with commas between them. Empty in a terse listing. */
  readonly list: string;
  /** When it was listed, by `uptimeMs`. */
  readonly atMs: number;
}

export interface ListedTable {
  /** `FAMILY NAME` */
  readonly name: string;
  /** The lines with its flags and its comment. */
  readonly head: string;
  /** By their kind and name, as in `chain input`. */
  readonly objects: ReadonlyMap<string, ListedObject>;
  /** It has rules that only iptables-nft can load. */
  readonly isOfIptables: boolean;
}

export interface ListOptions {
  /** Without the elements of sets. */
  readonly isTerse?: boolean;
  readonly signal?: AbortSignal | undefined;
}

const tableStart = /^table (\S+ \S+) \{.*\n/gm;
const objectStart = /^\t(\w[^{\n]*) (\S+) \{(?: #.*)?\n/gm;
const elementsStart = '\t\telements = {';

/** The tables that a ruleset could change: not raftwall's own, and none that belongs to a running program. */
export function presentTables(): string[] {
  return listTables()
    .filter(({ name, hasOwner }) => !hasOwner && !isOwnTable(name))
    .map(({ family, name }) => `${family} ${name}`);
}

/** Leaves out those that do not exist. @throws {Error} If nft fails. */
export async function listPresent(
  names: Iterable<string>,
  options: ListOptions,
): Promise<ListedTable[]> {
  const wanted = new Set(names);
  const present = presentTables().filter((it) => wanted.has(it));
  if (present.length === 0) return [];
  // For a terse listing of one table, nft 1.0.6 still reads all its elements.
  if (options.isTerse)
    return (await list('ruleset', options)).filter(({ name }) => wanted.has(name));
  const tables: ListedTable[] = [];
  for (const it of present) tables.push(await listTable(it, options));
  return tables;
}

/** @throws {Error} If nft fails. */
export function listTable(name: string, options: ListOptions): Promise<ListedTable> {
  return listIn(name, `table ${name}`, options);
}

/** Lists a set again, with its elements. @throws {Error} If nft fails. */
export async function listSet(table: string, { kind, name }: ListedObject): Promise<ListedSet> {
  const { objects } = await listIn(table, `${kind} ${table} ${name}`, {});
  return objects.get(`${kind} ${name}`)!.set!;
}

/** Completes a terse listing, without the time that nft needs for the rules. @throws {Error} If nft fails. */
export async function withElements(
  tables: readonly ListedTable[],
  options: ListOptions,
): Promise<ListedTable[]> {
  const subjects = tables.flatMap(({ name, objects }) =>
    [...objects.values()].flatMap(({ kind }) =>
      kind === 'set' || kind === 'map' ? `${kind}s ${name.split(' ')[0]}` : [],
    ),
  );
  const lists: ListedTable[] = [];
  for (const it of new Set(subjects)) lists.push(...(await list(it, options)));
  return tables.map((table) => {
    const sets = lists.flatMap(({ name, objects }) => (name === table.name ? [...objects] : []));
    const listed = new Map(sets);
    const objects = [...table.objects].map(([key, it]) => [key, listed.get(key) ?? it] as const);
    return { ...table, objects: new Map(objects) };
  });
}

/** @returns the objects with a `set`, by `FAMILY TABLE SET` */
export function setsIn(tables: readonly ListedTable[]): Map<string, ListedSet> {
  const entries = tables.flatMap((table) =>
    [...table.objects.values()].flatMap(({ name, set }) =>
      set === null ? [] : [[`${table.name} ${name}`, set] as const],
    ),
  );
  return new Map(entries);
}

export async function elementsOf({ list, atMs }: ListedSet): Promise<SetElement[]> {
  const elements: SetElement[] = [];
  await inSlices(elementsIn(list, atMs), (it) => elements.push(it));
  return elements;
}

export function textOfTable({ name, head, objects }: ListedTable): string {
  return `table ${name} {\n${head}${[...objects.values()].map(({ text }) => text).join('')}}\n`;
}

/** Names such as `limits` are keywords only after `list`. The whole ruleset is listed in their place. */
async function listIn(table: string, subject: string, options: ListOptions): Promise<ListedTable> {
  const tables = await list(subject, options).catch((error: Error) =>
    error.message.includes('syntax error') ? list('ruleset', options) : Promise.reject(error),
  );
  const found = tables.find(({ name }) => name === table);
  if (found === undefined) throw new Error(`the table ${table} has gone`);
  return found;
}

async function list(subject: string, { isTerse, signal }: ListOptions): Promise<ListedTable[]> {
  const args = [...(isTerse ? ['--terse'] : []), `list ${subject}`];
  const { text, error, stderr = '' } = await runTool('nft', args, { signal });
  if (error !== null) throw new Error(`the ${subject} cannot be listed: ${error}`);
  return parseRuleset(text, stderr);
}

/** @param stderr of that run of nft */
export function parseRuleset(text: string, stderr = ''): ListedTable[] {
  const [starts, atMs] = [[...text.matchAll(tableStart)], uptimeMs()];
  return starts.map(({ 0: start, 1: name = '', index }, at) => ({
    name,
    isOfIptables: stderr.includes(`table ${name} is managed by iptables-nft`),
    ...parseTable(text.slice(index + start.length, starts[at + 1]?.index), atMs),
  }));
}

/** @param listing after the table's first line */
function parseTable(listing: string, atMs: number): Pick<ListedTable, 'head' | 'objects'> {
  const inside = listing.slice(0, listing.lastIndexOf('}'));
  const starts = [...inside.matchAll(objectStart)];
  const objects = new Map<string, ListedObject>();
  for (const [at, { 1: kind = '', 2: name = '', index }] of starts.entries()) {
    const text = `${inside.slice(index, starts[at + 1]?.index).trimEnd()}\n`;
    const isChangingSet = /^(set|map)$/.test(kind) && !/^\t\tflags .*\bconstant\b/m.test(text);
    const content = isChangingSet ? splitSet(text, atMs) : { text, set: null };
    objects.set(`${kind} ${name}`, { kind, name, ...content });
  }
  return { head: inside.slice(0, starts[0]?.index), objects };
}

/** The elements are the last part of a set. */
function splitSet(whole: string, atMs: number): Pick<ListedObject, 'text' | 'set'> {
  const start = whole.indexOf(`\n${elementsStart}`) + 1;
  const text = start === 0 ? whole : `${whole.slice(0, start)}\t}\n`;
  const list = start === 0 ? '' : whole.slice(start + elementsStart.length, -' }\n\t}\n'.length);
  // The kernel gives this size to a set without one when a rule fills it.
  const header = text.replace(/\s*# count \d+/, '').replace('\t\tsize 65535\n', '');
  return { text, set: { header, list, atMs } };
}
