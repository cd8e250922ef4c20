// The elements of sets as nft prints and reads them.
import { parsePrefix } from '../config/ip.ts';
import { statementsOf, withoutComments } from './statements.ts';

const listedElements = /^\t\telements = \{([^"}]*(?:"[^"]*"[^"}]*)*)\}\n/m;
const interfaceNameBytes = 16;

/** @param listing of one set or map */
export function elementsIn(listing: string): string[] {
  const list = listedElements.exec(listing)?.[1] ?? '';
  return (list.match(/(?:[^",]+|"[^"]*")+/g) ?? []).map((it) => it.trim());
}

/** @param listing of a table @returns it with only some elements of one set */
export function withElements(
  listing: string,
  set: string,
  isKept: (element: string) => boolean,
): string {
  return listing.replace(/^\t(?:set|map) (\S+) \{\n.*?^\t\}$/gms, (block, name) => {
    if (name !== set) return block;
    const kept = elementsIn(block).filter(isKept).join(',\n');
    return block.replace(listedElements, () => (kept === '' ? '' : `\t\telements = { ${kept} }\n`));
  });
}

/**
 * The kernel's bytes for the key of an element, or for the start of its range, as Latin-1.
 * A number has several forms, because its type is not known here. A key that cannot be read has none.
 */
export function startsOf(element: string): string[] {
  const key = /^(?:"[^"]*"|[^\s"]+)(?: \. (?:"[^"]*"|[^\s"]+))*/.exec(element)?.[0] ?? '';
  const fields = key.split(' . ').map(formsOf);
  // The kernel pads each field of a concatenation to four bytes.
  const padded = (form: string): string =>
    fields.length === 1 ? form : form.padEnd(4 * Math.ceil(form.length / 4), '\0');
  return fields.reduce(
    (starts, forms) => starts.flatMap((start) => forms.map((form) => start + padded(form))),
    [''],
  );
}

/** The elements that a ruleset gives to sets of this name, also through variables, among other words of their declarations. */
export function* declaredElements(ruleset: string, set: string): Generator<string> {
  const parts: string[] = [];
  const variables = new Map<string, string>();
  for (const { words, start, end } of statementsOf(ruleset)) {
    const isVariable = words[0] === 'define' || words[0] === 'redefine';
    // A number is no word, so a definition is taken to the end of its line.
    if (isVariable) variables.set(words[1]!, ruleset.slice(start, ruleset.indexOf('\n', end)));
    else if (words.includes('table')) parts.push(...blocksOf(ruleset.slice(start, end), set));
    else if (words.at(-1) === set) parts.push(ruleset.slice(start, end));
  }
  for (const part of parts) {
    for (const [, name = ''] of part.matchAll(/\$([\w.-]+)/g)) {
      if (variables.has(name)) parts.push(variables.get(name)!);
      variables.delete(name);
    }
  }
  for (const piece of parts.flatMap((it) => withoutComments(it).split(/[{},=;\n]/)))
    yield piece.trim().replace(/\s+/g, ' ');
}

/** The first and the last address of an element that is a prefix or a range of addresses, as Latin-1. */
export function addressRangeOf(element: string): readonly [string, string] | null {
  const [, from = '', sign, to = ''] = /^([\w.:]+)([/-])([\w.:]+)(?: (?!\.)|$)/.exec(element) ?? [];
  const prefix = parsePrefix(sign === '/' ? `${from}/${to}` : from);
  if (prefix === null) return null;
  const hostMask = (at: number): number => 0xff >> Math.min(8, Math.max(0, prefix.bits - 8 * at));
  const last =
    sign === '/' ? prefix.bytes.map((it, at) => it | hostMask(at)) : parsePrefix(to)?.bytes;
  return last ? [latin1(prefix.bytes), latin1(last)] : null;
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

function blocksOf(table: string, set: string): string[] {
  const blocks = withoutComments(table).matchAll(
    /\b(?:set|map)\s+"?([\w./-]+)"?\s*\{[^{}]*(?:\{[^{}]*\})?/g,
  );
  return [...blocks].flatMap(([block, name]) => (name === set ? block : []));
}

function formsOf(field: string): string[] {
  if (field.startsWith('"')) return [field.slice(1, -1).padEnd(interfaceNameBytes, '\0')];
  const [first = ''] = field.split(/[/-]/);
  if (/^(?:[\da-f]{2}:){5}[\da-f]{2}$/i.test(first))
    return [latin1(Buffer.from(first.replaceAll(':', ''), 'hex'))];
  if (!/^(?:\d+|0x[\da-f]+)$/i.test(first)) {
    const prefix = parsePrefix(first);
    return prefix === null ? [] : [latin1(prefix.bytes)];
  }
  const value = Number(first);
  const widths = [1, 2, 4].filter((bytes) => value < 256 ** bytes);
  return widths.flatMap((bytes) => {
    const form = Buffer.alloc(bytes);
    form.writeUIntBE(value, 0, bytes);
    // A mark has the byte order of the host.
    return bytes === 4 ? [latin1(form), latin1(form.reverse())] : [latin1(form)];
  });
}
