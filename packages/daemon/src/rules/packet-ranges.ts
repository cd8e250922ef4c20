import { parsePrefix } from '../config/ip.ts';
import type { Match, Rule } from './rule.ts';

/** The first and the last value, written so that they compare as texts. */
export type Range = readonly [first: string, last: string];

/** The values that a rule can match, by field. A field that is missing may have any value. */
export type PacketRanges = ReadonlyMap<string, readonly Range[]>;

/** Of a match. A longer list counts as any value. */
const valuesMax = 32;

const oneOf =
  (names: RegExp) =>
  (value: string): Range | null =>
    names.test(value) ? [value, value] : null;
const protocolRange = oneOf(/^(?:tcp|udp|sctp|dccp|icmp|gre|esp)$/);

const fields: readonly (readonly [string, RegExp, (value: string) => Range | null])[] = [
  ['in', /^(?:-i|iif(?:name)?)$/, interfaceRange],
  ['out', /^(?:-o|oif(?:name)?)$/, interfaceRange],
  ['source', /^(?:-s|ip6? saddr)$/, addressRange],
  ['destination', /^(?:-d|ip6? daddr)$/, addressRange],
  ['protocol', /^(?:-p|meta l4proto|ip protocol)$/, protocolRange],
  ['sport', /[ -]sports?$/, portRange],
  ['dport', /[ -]dports?$/, portRange],
  [
    'state',
    /^(?:--(?:ct)?state|ct state)$/,
    oneOf(/^(?:new|established|related|invalid|untracked)$/i),
  ],
];

function valuesOf({ value }: Match): string[] {
  return value.replace(/^\{ | \}$|"/g, '').split(/, ?/);
}

/** The interfaces for which alone a match holds. A final `+` or `*` is a wildcard. Empty if it is another kind of match. */
export function interfacesOf(match: Match): string[] {
  const names = /^(?:-[io]|[io]if(?:name)?)$/.test(match.key) ? valuesOf(match) : [];
  return names.every(interfaceRange) ? names : [];
}

export function rangesOf({ matches }: Rule): PacketRanges {
  const all = new Map<string, readonly Range[]>();
  for (const match of matches) {
    // nft leaves out the protocol that a field implies.
    const implied = protocolRange(match.key.split(' ')[0]!);
    if (implied !== null) all.set('protocol', [implied]);
    const [field, , rangeOf] = fields.find(([, keys]) => keys.test(match.key)) ?? [];
    const values = valuesOf(match);
    if (field === undefined || values.length > valuesMax) continue;
    const ranges = values.map(rangeOf!);
    if (ranges.every((it) => it !== null)) all.set(field, ranges);
  }
  return all;
}

export function intersects(left: Range, right: Range): boolean {
  return left[0] <= right[1] && right[0] <= left[1];
}

export function interfaceRange(name: string): Range | null {
  if (/^@|[\\ ]/.test(name)) return null;
  return /[+*]$/.test(name) ? beginningWith(name.slice(0, -1)) : [name, name];
}

export function addressRange(text: string): Range | null {
  const prefix = parsePrefix(text);
  if (prefix === null) return null;
  const bits = Array.from(prefix.bytes, (it) => it.toString(2).padStart(8, '0')).join('');
  return beginningWith(`${bits.length}:${bits.slice(0, prefix.bits)}`);
}

function portRange(text: string): Range | null {
  const [, first, last = first] = /^(\d+)(?:[-:](\d+))?$/.exec(text) ?? [];
  return first && last ? [first.padStart(5, '0'), last.padStart(5, '0')] : null;
}

function beginningWith(text: string): Range {
  return [text, `${text}\uffff`];
}
