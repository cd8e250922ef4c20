import type { FlowQuery } from '@raftwall/admin-api/client';

/** What was typed into the filter: a query, or what is wrong with it. */
export type ParsedFilter =
  | { readonly query: FlowQuery; readonly fault: null }
  | { readonly query: null; readonly fault: string };

const PROTOCOLS = new Set('tcp udp udplite icmp icmpv6 sctp dccp gre esp ah'.split(' '));
const ADDRESS = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[\da-f]*:[\da-f:.]+)(?:\/\d{1,3})?$/i;

const TEXT_KEYS: ReadonlySet<string> = new Set(['proto', 'src', 'dst', 'state']);
const NUMBER_MAX: Readonly<Record<string, number>> = {
  sport: 65_535,
  dport: 65_535,
  zone: 65_535,
  mark: 0xffff_ffff,
};

/**
 * Reads a filter: words with blanks between, all of which must hold. `tcp` is a protocol, `ESTABLISHED` a state, an address or prefix
 * the source, `:443` the destination port; anything can be named: `dst=10.0.0.0/8 mark=0x10`.
 */
export function parseFilter(text: string): ParsedFilter {
  const query: Record<string, string | number> = {};
  for (const word of text.split(/\s+/).filter((it) => it !== '')) {
    const [key, value] = conditionOf(word);
    if (key === null) return { query: null, fault: value };
    if (key in query) return { query: null, fault: `${key} is given twice` };
    const read = readValue(key, value);
    if (read === null) return { query: null, fault: `“${value}” is not a valid ${key}` };
    query[key] = read;
  }
  return { query, fault: null };
}

/** A name and a value; or null and what is wrong. */
function conditionOf(word: string): readonly [string, string] | readonly [null, string] {
  const named = /^([a-z]+)=(.*)$/.exec(word);
  if (named !== null) {
    const [, key = '', value = ''] = named;
    if (TEXT_KEYS.has(key) || key in NUMBER_MAX) return [key, value];
    const keys = [...TEXT_KEYS, ...Object.keys(NUMBER_MAX)].join(', ');
    return [null, `${key} is not a filter; the filters are ${keys}`];
  }
  if (PROTOCOLS.has(word.toLowerCase())) return ['proto', word.toLowerCase()];
  if (/^:\d+$/.test(word)) return ['dport', word.slice(1)];
  if (ADDRESS.test(word)) return ['src', word];
  if (/^[A-Z][A-Z_\d]+$/.test(word)) return ['state', word];
  return [null, `“${word}” is not understood; give it a key, such as dst=${word}`];
}

function readValue(key: string, value: string): string | number | null {
  const max = NUMBER_MAX[key];
  if (max !== undefined) {
    const number = /^(?:\d+|0x[\da-f]+)$/i.test(value) ? Number(value) : Number.NaN;
    return number <= max ? number : null;
  }
  if (key === 'src' || key === 'dst') return ADDRESS.test(value) ? value : null;
  return /^\w+$/.test(value) ? value : null;
}
