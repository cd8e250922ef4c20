import { AF_INET, AF_INET6 } from '../constants.ts';
import * as nft from './nft-expressions.ts';
import { type Expression, MetaKey } from './nft-expressions.ts';
import { is, KeyType, type NftSet } from './queue-ruleset.ts';

/** A part of a set's key. It takes whole words of 32 bits. */
export interface Field {
  readonly type: number;
  readonly words: number;
  readonly load: (word: number) => Expression;
}

export interface Family {
  readonly version: 4 | 6;
  readonly matches: readonly Expression[];
  readonly source: Field;
  readonly destination: Field;
}

/** A set whose key consists of a packet's fields. */
export interface PacketSet extends NftSet {
  /** Loads the packet's key. It does not match a packet of another family. */
  readonly key: readonly Expression[];
}

export const inputName: Field = {
  type: KeyType.interfaceName,
  words: nft.INTERFACE_NAME_BYTES / 4,
  load: (word) => nft.meta(MetaKey.inputName, word),
};
export const protocol: Field = {
  type: KeyType.protocol,
  words: 1,
  load: (word) => nft.meta(MetaKey.protocol, word),
};
/** ICMP has its type and code here. */
export const sourcePort: Field = portAt(0);
/** ICMP has its checksum here. */
export const destinationPort: Field = portAt(2);

export const families: readonly Family[] = [
  {
    version: 4,
    matches: [nft.meta(MetaKey.family), is(nft.u8(AF_INET))],
    source: addressAt(12, KeyType.ipv4, 1),
    destination: addressAt(16, KeyType.ipv4, 1),
  },
  {
    version: 6,
    matches: [nft.meta(MetaKey.family), is(nft.u8(AF_INET6))],
    source: addressAt(8, KeyType.ipv6, 4),
    destination: addressAt(24, KeyType.ipv6, 4),
  },
];

/** @param family is needed if a field is an address */
export function packetSet(
  name: string,
  timeoutMs: number,
  fields: readonly Field[],
  family?: Family,
): PacketSet {
  return {
    name: `${name}${family?.version ?? ''}`,
    keyType: fields.reduce((all, { type }) => (all << 6) | type, 0),
    keyBytes: 4 * wordsOf(fields),
    size: 262_144,
    timeoutMs,
    key: keyOf(fields, family),
  };
}

export function keyOf(fields: readonly Field[], family?: Family): Expression[] {
  const loads = fields.map(({ load }, at) => load(wordsOf(fields.slice(0, at))));
  return [...(family?.matches ?? []), ...loads];
}

export const has = ({ key, name }: PacketSet): Expression[] => [...key, nft.isIn(name)];
/** An element that exists keeps its expiry. */
export const add = ({ key, name }: PacketSet): Expression[] => [...key, nft.change('add', name)];
export const update = ({ key, name }: PacketSet): Expression[] => [
  ...key,
  nft.change('update', name),
];
export const remove = ({ key, name }: PacketSet): Expression[] => [
  ...key,
  nft.change('delete', name),
];

function wordsOf(fields: readonly Field[]): number {
  return fields.reduce((sum, { words }) => sum + words, 0);
}

function portAt(offset: number): Field {
  return { type: KeyType.port, words: 1, load: (word) => nft.transportBytes(offset, 2, word) };
}

function addressAt(offset: number, type: number, words: number): Field {
  return { type, words, load: (word) => nft.networkBytes(offset, 4 * words, word) };
}
