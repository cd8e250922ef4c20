import { type FlowQuery, stateNames } from '@raftwall/admin-api/client';

/** What was typed into the filter: a query, or what is wrong with it. */
export type ParsedFilter =
  | { readonly query: FlowQuery; readonly fault: null }
  | { readonly query: null; readonly fault: string };

/** null if the text is not valid. */
type Reader = (text: string) => string | number | null;

const PROTOCOLS = new Set('tcp udp udplite icmp icmpv6 sctp dccp gre esp ah'.split(' '));
/** The API knows these only by number. */
const PROTOCOL_NUMBERS = new Map([
  ['esp', '50'],
  ['ah', '51'],
]);
/** Only the shapes: the node checks the values. */
const ADDRESS = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[\da-f]*:[\da-f]*:[\da-f:.]*)(?:\/\d{1,3})?$/i;
const WITH_PORT = /^(?:[\d./]+:\d+|\[[\da-f:./]+\](?::\d+)?)$/i;
/** As the top talkers show a service: `tcp/8443`. */
const SERVICE = /^([a-z]\w*|\d{1,3})\/(\d+)$/i;
const MARK = /^0x[\da-f]+$/i;
/** The page prints them between addresses, so they come along when those are copied. */
const FILLERS = new Set(['from', 'to', '→']);

const address: Reader = (text) => (ADDRESS.test(text) ? text : null);
const name: Reader = (text) => (/^\w+$/.test(text) ? text : null);
const protocol: Reader = (text) =>
  PROTOCOL_NUMBERS.get(text.toLowerCase()) ?? name(text.toLowerCase());
const uint16 = numberUpTo(65_535);

/** By the options of `raftwall flows`. */
const FILTERS = new Map<string, readonly [keyof FlowQuery, Reader]>([
  ['proto', ['proto', protocol]],
  ['src', ['src', address]],
  ['dst', ['dst', address]],
  ['sport', ['sport', uint16]],
  ['dport', ['dport', uint16]],
  ['reply-src', ['replySrc', address]],
  ['reply-dst', ['replyDst', address]],
  ['reply-sport', ['replySport', uint16]],
  ['reply-dport', ['replyDport', uint16]],
  ['nat-address', ['natAddress', address]],
  ['nat-port', ['natPort', uint16]],
  ['state', ['state', name]],
  ['zone', ['zone', uint16]],
  ['mark', ['mark', numberUpTo(0xffff_ffff)]],
]);

/** All words must match. A bare address or port may be at any end of a flow, before or after NAT. */
export function parseFilter(text: string): ParsedFilter {
  const query: Record<string, string | number> = {};
  const endpoints: string[] = [];
  for (const word of wordsOf(text)) {
    const endpoint = endpointOf(word);
    if (endpoint !== null) {
      endpoints.push(endpoint);
      continue;
    }
    const fault = addCondition(query, word);
    if (fault !== null) return { query: null, fault };
  }
  if (endpoints.length > 0) query['endpoints'] = endpoints.join(',');
  return { query, fault: null };
}

/** A service and a zone, as the page prints them, become filters. */
function wordsOf(text: string): string[] {
  return text
    .replace(/\bzone\s+(?=\d)/gi, 'zone=')
    .split(/[\s,]+/)
    .filter((word) => word !== '' && !FILLERS.has(word.toLowerCase()))
    .flatMap((word) => word.replace(SERVICE, 'proto=$1 dport=$2').split(' '));
}

function endpointOf(word: string): string | null {
  if (ADDRESS.test(word) || WITH_PORT.test(word)) return word;
  return /^:?(\d+)$/.exec(word)?.[1] ?? null;
}

/** @returns the error, if there is one */
function addCondition(query: Record<string, string | number>, word: string): string | null {
  const condition = conditionOf(word);
  if (condition === null) return `“${word}” is not an address, a port, a protocol or a state`;
  const [key, text] = condition;
  const filter = FILTERS.get(key);
  if (filter === undefined)
    return `${key} is not a filter; the filters are ${[...FILTERS.keys()].join(', ')}`;
  const [field, read] = filter;
  const value = read(text);
  if (value === null) return `“${text}” is not a valid ${key}`;
  if (field in query && query[field] !== value) return `${key} is given twice`;
  query[field] = value;
  return null;
}

function conditionOf(word: string): readonly [key: string, text: string] | null {
  const [, key, text = ''] = /^(?:--)?([a-z-]+)=(.*)$/i.exec(word) ?? [];
  if (key !== undefined) return [key.toLowerCase(), text];
  if (PROTOCOLS.has(word.toLowerCase())) return ['proto', word];
  if (MARK.test(word)) return ['mark', word];
  return stateNames.includes(word.toUpperCase()) ? ['state', word.toUpperCase()] : null;
}

function numberUpTo(max: number): Reader {
  return (text) =>
    /^(?:\d+|0x[\da-f]+)$/i.test(text) && Number(text) <= max ? Number(text) : null;
}
