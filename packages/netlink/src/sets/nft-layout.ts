import { attribute, attributes, textAttribute } from '../host/nftables-reader.ts';

// linux/netfilter/nf_tables.h.
const SetField = {
  flags: 3,
  keyType: 4,
  keyBytes: 5,
  dataType: 6,
  dataBytes: 7,
  description: 9,
  timeout: 11,
  expression: 17,
  expressions: 18,
} as const;
const Flag = { constant: 2, interval: 4, map: 8, timeout: 16, object: 64 } as const;
const Dynset = { name: 1, expression: 7, expressions: 10 } as const;
const RULE_EXPRESSIONS = 4;
const DESCRIPTION_FIELDS = 2;
const VERDICT = 0xffffff00;
/** The numbers are those of the program nft, six bits for each part of a concatenation. */
const typeNames: Readonly<Record<number, string>> = {
  4: 'integer',
  7: 'ipv4_addr',
  8: 'ipv6_addr',
  9: 'ether_addr',
  12: 'inet_proto',
  13: 'inet_service',
  19: 'mark',
  20: 'iface_index',
  41: 'ifname',
};
/** These decide nothing about a packet. Their positions are the bits of `statements`, which are stored. */
export const harmlessExpressions: readonly string[] = ['counter', 'last'];

/** What the elements of an nftables set look like. */
export interface NftLayout {
  readonly type: string;
  readonly keyBytes: number;
  /** A range is two elements in the kernel: its start, and the first key after it. */
  readonly hasPairs: boolean;
  /** Only for concatenated ranges: the length of each field. A key pads each to four bytes. */
  readonly fieldBytes: readonly number[];
  /** The statements that rules give to the elements which they add. null if the set itself gives them to all. */
  readonly ruleStatements: number | null;
  readonly defaultTimeoutMs: number;
  readonly unsupported: string | null;
}

/** @param fillers the statements of the rules that change the set */
export function layoutOf(set: Buffer, fillers: readonly Buffer[]): NftLayout {
  const number = (field: number): number => attribute(set, field)?.readUInt32BE() ?? 0;
  const flags = number(SetField.flags);
  const data =
    flags & Flag.map ? ` : ${typeText(number(SetField.dataType), number(SetField.dataBytes))}` : '';
  const type = [
    typeText(number(SetField.keyType), number(SetField.keyBytes)) + data,
    ...(['object', 'interval', 'timeout'] as const).filter((it) => flags & Flag[it]),
  ].join(', ');
  const ofSet = expressionNames(set, SetField);
  const ofRules = fillers.flatMap((it) => expressionNames(it, Dynset));
  const reasons = [
    flags & Flag.constant ? 'it is constant' : null,
    type.includes('iface_index') ? 'interface indexes differ between firewalls; use ifname' : null,
    statefulReason([...ofSet, ...ofRules]),
  ];
  const hasRanges = (flags & Flag.interval) !== 0;
  const fields = attribute(attribute(set, SetField.description), DESCRIPTION_FIELDS);
  return {
    type,
    keyBytes: number(SetField.keyBytes),
    hasPairs: hasRanges && fields === undefined,
    fieldBytes: [...attributes(hasRanges ? fields : undefined, 1)].map((it) =>
      attribute(it, 1)!.readUInt32BE(),
    ),
    ruleStatements: ofSet.length > 0 ? null : statementsOf(ofRules),
    defaultTimeoutMs: Number(attribute(set, SetField.timeout)?.readBigUInt64BE() ?? 0),
    unsupported: reasons.find((it) => it !== null) ?? null,
  };
}

/** The statements of a rule that add to the set, update it or delete from it. */
export function fillersIn(rule: Buffer, set: string): Buffer[] {
  return [...attributes(attribute(rule, RULE_EXPRESSIONS), 1)]
    .flatMap((it) => (textAttribute(it, 1) === 'dynset' ? [attribute(it, 2)!] : []))
    .filter((it) => textAttribute(it, Dynset.name) === set);
}

export function expressionNames(
  owner: Buffer,
  fields: { readonly expression: number; readonly expressions: number },
): string[] {
  return [
    ...attributes(owner, fields.expression),
    ...attributes(attribute(owner, fields.expressions), 1),
  ].map((it) => textAttribute(it, 1));
}

export function statementsOf(names: readonly string[]): number {
  return harmlessExpressions.reduce((bits, it, at) => bits | (Number(names.includes(it)) << at), 0);
}

/** A copy without its `limit` would match the first packet, and the kernel does not list what is left of a limit. */
export function statefulReason(names: readonly string[]): string | null {
  const name = names.find((it) => !harmlessExpressions.includes(it));
  return name === undefined
    ? null
    : `its elements have the state of a ${name === 'connlimit' ? 'ct count' : name}`;
}

function typeText(type: number, bytes: number): string {
  if (type === VERDICT) return 'verdict';
  const names: string[] = [];
  for (let rest = type; rest > 0; rest >>>= 6)
    names.unshift(typeNames[rest & 63] ?? `type ${rest & 63}`);
  return `${names.join(' . ')} (${bytes} bytes)`;
}
