import { networkBytes, parsePrefix } from '../config/ip.ts';

export type Family = 4 | 6;

/** Both ends are included. */
export interface PortRange {
  readonly first: number;
  readonly last: number;
}

/** The protocols whose ports are compared. The port of `icmp` is the echo identifier, also in IPv6. */
export const NAT_PROTOCOLS = ['tcp', 'udp', 'icmp'] as const;
export type NatProtocol = (typeof NAT_PROTOCOLS)[number];

/** The addresses and ports that one SNAT or masquerade rule can give out, in one address family. */
export interface SourceNatRule {
  /** As its tool lists it, without comments, and cut short. */
  readonly text: string;
  readonly family: Family;
  /** Without those that earlier rules of its chain take. */
  readonly protocols: readonly NatProtocol[];
  /** Texts for `addressSpan`. null: the rule does not state them, as with a map. */
  readonly addresses: readonly string[] | null;
  /** Then `addresses` are those that the kernel may pick now. */
  readonly isMasquerade: boolean;
  /** null: the rule sets no limit. */
  readonly ports: PortRange | null;
  /** The only source address that it matches, if it also keeps that client's ports. */
  readonly client: string | null;
}

export interface SourceNat {
  readonly rules: readonly SourceNatRule[];
  /** The number of rules beyond the limit of a host fact. */
  readonly omitted: number;
}

/** The host fact that has a `SourceNat` as JSON. Witnesses lack it. */
export const SOURCE_NAT_FACT = 'sourceNat';

/** @returns Null if the member has not reported its rules. */
export function sourceNatOf(facts: Readonly<Record<string, string>>): SourceNat | null {
  const text = facts[SOURCE_NAT_FACT];
  return text === undefined ? null : (JSON.parse(text) as SourceNat);
}

export interface AddressSpan {
  readonly family: Family;
  readonly first: bigint;
  readonly last: bigint;
}

/** @returns Null unless `text` is `ADDRESS`, `ADDRESS/BITS` or `FIRST-LAST`. */
export function addressSpan(text: string): AddressSpan | null {
  const [from = '', to = from, ...more] = text.split('-');
  const [low, high] = [parsePrefix(from), parsePrefix(to)];
  if (!low || !high || more.length > 0 || low.bytes.length !== high.bytes.length) return null;
  const number = (bytes: Uint8Array): bigint => BigInt(`0x${Buffer.from(bytes).toString('hex')}`);
  const first = number(networkBytes(low));
  const last = number(high.bytes) | ((1n << BigInt(8 * high.bytes.length - high.bits)) - 1n);
  return first > last ? null : { family: low.bytes.length === 4 ? 4 : 6, first, last };
}

/** Whether two ranges of ports, or of addresses of one family, have a value in common. */
export function intersect<Range extends PortRange | AddressSpan>(
  left: Range,
  right: Range,
): boolean {
  return left.first <= right.last && right.first <= left.last;
}
