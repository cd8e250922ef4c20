import { parsePrefix } from '../config/ip.ts';
import type { Field } from './conditions.ts';
import { conditionOf } from './conditions.ts';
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

const rangeReaders: Partial<Record<Field, (value: string) => Range | null>> = {
  in: interfaceRange,
  out: interfaceRange,
  source: addressRange,
  destination: addressRange,
  protocol: protocolRange,
  sport: portRange,
  dport: portRange,
  state: oneOf(/^(?:new|established|related|invalid|untracked)$/i),
};

/** The interfaces for which alone a match holds. A final `+` or `*` is a wildcard. Empty if it is another kind of match. */
export function interfacesOf(match: Match): string[] {
  const { field, values = [], isNegated } = conditionOf(match) ?? {};
  const names = (field === 'in' || field === 'out') && !isNegated ? [...values] : [];
  return names.every(interfaceRange) ? names : [];
}

export function rangesOf({ matches }: Rule): PacketRanges {
  const all = new Map<string, readonly Range[]>();
  for (const match of matches.filter(({ relation }) => relation === 'is')) {
    // nft leaves out the protocol that a field implies.
    const implied = protocolRange(match.key.split(' ')[0]!);
    if (implied !== null) all.set('protocol', [implied]);
    // An extension header may stand between `nexthdr` and the protocol.
    const condition = match.key === 'ip6 nexthdr' ? null : conditionOf(match);
    const rangeOf = condition && rangeReaders[condition.field];
    if (!rangeOf || condition.values.length > valuesMax) continue;
    const ranges = condition.values.map(rangeOf);
    if (ranges.every((it) => it !== null)) all.set(condition.field, ranges);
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
