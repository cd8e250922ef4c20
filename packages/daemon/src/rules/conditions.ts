import type { Match } from './rule.ts';

/** The keys of both tools, by the field of a packet that they test. */
const keys = {
  in: /^(?:-i|iif(?:name)?)$/,
  out: /^(?:-o|oif(?:name)?)$/,
  family: /^meta (?:nfproto|protocol)$/,
  protocol: /^(?:-p|meta l4proto|ip protocol|ip6 nexthdr)$/,
  source: /^(?:-s|ip6? saddr)$/,
  destination: /^(?:-d|ip6? daddr)$/,
  sport: /[ -]sports?$/,
  dport: /[ -]dports?$/,
  port: /^--ports?$/,
  type: /^(?:--icmp(?:v6)?-type|icmp(?:v6)? type)$/,
  state: /^(?:--(?:ct)?state|ct state)$/,
} as const;

export type Field = keyof typeof keys;

const fields = Object.entries(keys) as [Field, RegExp][];

/** A match, in the same terms for nftables and iptables. */
export interface Condition {
  readonly field: Field;
  /** Without quotes. One of them has to match, or none if it is negated. */
  readonly values: readonly string[];
  readonly isNegated: boolean;
}

/** A word or a list. */
const plainValue = /^(?:\{[^{}]*\}|["\w:]\S*)$/;

/** @returns null for any other field, and for a named set, a mask or a concatenation */
export function conditionOf({ key, relation, value }: Match): Condition | null {
  if (relation === 'other' || !plainValue.test(value)) return null;
  const field = fields.find(([, it]) => it.test(key))?.[0];
  if (field === undefined) return null;
  const values = value.replace(/^\{ | \}$|"/g, '').split(/, ?/);
  return { field, values, isNegated: relation === 'is-not' };
}
