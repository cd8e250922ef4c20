// One form for the listings of all versions of nft, so that firewalls with the same rules have the same lines.
import { canonicalValues } from './canonical-values.ts';
import type { Tables } from './rule-lines.ts';

const quoted = /"[^"]*"/g;
const list = /(?<=\{ )[^{}]+(?= \})/g;
const address = /\d\.\d+\.\d|[\da-f]:[\da-f:]|::/;
const hourRange = /\bmeta hour (!= )?("[\d:]+")-("[\d:]+")/g;
const meter = /(?<= )meter (\S+)(?: size (\d+))? (\{ [^{}]* \})/g;
const setLine = /^set (\S+): /;

/** It yields after each line. @param isKept a line that must stay as nft has printed it */
export function* canonicalTables(
  tables: Tables,
  isKept: (line: string) => boolean,
): Generator<void, Tables> {
  const all = new Map(tables);
  for (const [name, lines] of tables) {
    if (name.startsWith('nft ')) all.set(name, yield* canonicalTable(lines, isKept));
  }
  return all;
}

/** @param listing what `nft list set` or `nft list map` has printed @param isKept as for `canonicalTables` */
export function* canonicalElements(
  elements: Iterable<string>,
  listing: string,
  isKept: (element: string) => boolean,
): Generator<string> {
  const type = /^\t\ttype(?:of)? .*/m.exec(listing)?.[0] ?? '';
  const unordered: string[] = [];
  for (const listed of elements) {
    const element = isKept(listed)
      ? listed
      : outsideQuotes(listed, (text) => canonicalValues(text, type));
    if (hasStableOrder(element)) yield element;
    else unordered.push(element);
  }
  yield* sorted(unordered, (it) => it);
}

function* canonicalTable(
  listed: readonly string[],
  isKept: (line: string) => boolean,
): Generator<void, string[]> {
  const [lines, ofSets]: [string[], string[]] = [[], []];
  for (const line of listed) {
    yield;
    // A rule that only iptables-save can print.
    const isSaved = line.startsWith('-');
    const all = isSaved || isKept(line) ? [line] : canonicalLines(line);
    for (const it of all) (setLine.test(it) ? ofSets : lines).push(it);
  }
  return [...lines, ...canonicalSets(ofSets)];
}

/** Newer versions load a meter as a dynamic set, and a statement that fills it. @returns the line, and those that declare its meters */
function canonicalLines(listed: string): string[] {
  const declarations: string[] = [];
  const asSet = (_: string, name: string, size: string | undefined, element: string): string => {
    const hasTimeout = element.includes(' timeout ');
    if (size !== undefined) declarations.push(`set ${name}: size ${size}`);
    declarations.push(`set ${name}: flags dynamic${hasTimeout ? ',timeout' : ''}`);
    return `${hasTimeout ? 'update' : 'add'} @${name} ${element}`;
  };
  const line = outsideQuotes(withRisingHours(listed), (text, unmasked) =>
    canonicalValues(text.replace(meter, asSet)).replace(list, (it) =>
      hasStableOrder(it) ? it : sorted(it.split(', '), unmasked).join(', '),
    ),
  );
  return [line, ...declarations];
}

/** A meter has no declared type. The rules that use a dynamic set show its type anyway. */
function canonicalSets(lines: readonly string[]): string[] {
  const nameOf = (line: string): string => setLine.exec(line)![1]!;
  const dynamic = new Set(lines.filter((it) => /^set \S+ flags .*dynamic/.test(it)).map(nameOf));
  const isImplied = (line: string): boolean =>
    /^set \S+ type(?:of)? /.test(line) && dynamic.has(nameOf(line));
  return sorted(
    lines.filter((it) => !isImplied(it)),
    nameOf,
  );
}

/** A range over midnight is the negation of the rest of the day. */
function withRisingHours(line: string): string {
  return line.replace(hourRange, (whole, negation: string | undefined, from: string, to: string) =>
    from <= to ? whole : `meta hour ${negation ? '' : '!= '}${to}-${from}`,
  );
}

/** Any word may occur in a comment or a name. So `rewrite` gets a number in place of each quoted text, and the way to restore them. */
function outsideQuotes(
  text: string,
  rewrite: (masked: string, unmasked: (part: string) => string) => string,
): string {
  const texts: string[] = [];
  const masked = text.replace(quoted, (it) => `"${texts.push(it) - 1}"`);
  const unmasked = (part: string): string =>
    part.replace(quoted, (it) => texts[Number(it.slice(1, -1))]!);
  return unmasked(rewrite(masked, unmasked));
}

/** nft sorts addresses and numbers by their value. The order of names and flags depends on its version, and even on the kernel's hash. */
function hasStableOrder(elements: string): boolean {
  return address.test(elements) || /^[\d, -]+$/.test(elements);
}

/** Equal keys keep their order. Numbers count by their value, so that most lists look as nft has printed them. */
function sorted(texts: readonly string[], keyOf: (text: string) => string): string[] {
  const keyed = texts.map((text) => ({
    text,
    key: `${keyOf(text).replace(/\d+/g, (it) => it.padStart(10, '0'))} ${keyOf(text)}`,
  }));
  return keyed.sort((a, b) => Number(a.key > b.key) - Number(a.key < b.key)).map((it) => it.text);
}
