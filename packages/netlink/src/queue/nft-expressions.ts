import type { MessageWriter } from '../socket/message-writer.ts';

/** Writes a part of an nftables rule. The numbers in this file are those of linux/netfilter/nf_tables.h. */
export type Expression = (writer: MessageWriter) => void;

/** A number is a 32-bit attribute, a string is text, and a list is nested. The position, from 1, is the attribute's type. */
export type Attributes = readonly (number | string | Uint8Array | Attributes | null)[];

const REGISTER = 1;
const VERDICT_REGISTER = 0;
/** The same storage as `REGISTER`, counted in words of 32 bits. */
const FIRST_WORD = 8;
const LINK_HEADER = 0;
const NETWORK_HEADER = 1;
const TRANSPORT_HEADER = 2;
const NFT_JUMP = -3;
const NFT_GOTO = -4;
const NFT_RETURN = -5;
const NFT_LIMIT_PKTS = 0;
const NFT_LIMIT_F_INV = 1;
const NFT_LOOKUP_F_INV = 1;
const QUEUE_BYPASS = 1;
export const INTERFACE_NAME_BYTES = 16;

export const MetaKey = {
  mark: 3,
  inputInterface: 4,
  outputInterface: 5,
  inputName: 6,
  family: 15,
  protocol: 16,
} as const;
export const CtKey = {
  state: 0,
  direction: 1,
  status: 2,
  sourcePort: 11,
  destinationPort: 12,
  id: 23,
} as const;
export const Direction = { original: 0, reply: 1 } as const;
const Comparison = { '==': 0, '!=': 1, '<=': 3, '>=': 5 } as const;
const SetOperation = { add: 0, update: 1, delete: 2 } as const;

export function writeAttributes(writer: MessageWriter, attributes: Attributes): void {
  for (const [at, value] of attributes.entries()) {
    if (typeof value === 'number') writer.attributeU32(at + 1, value);
    else if (typeof value === 'string') writer.attributeText(at + 1, value);
    else if (value instanceof Uint8Array) writer.attributeBytes(at + 1, value, value.length);
    else if (value !== null) {
      const nest = writer.openNest(at + 1);
      writeAttributes(writer, value);
      writer.closeNest(nest);
    }
  }
}

function expression(name: string, ...data: Attributes): Expression {
  return (writer) => writeAttributes(writer, [[name, data]]);
}

export const u8 = (value: number): Uint8Array => Uint8Array.of(value);
export const networkU16 = (value: number): Uint8Array => Uint8Array.of(value >> 8, value);
export const hostU32 = (value: number): Uint8Array => new Uint8Array(Uint32Array.of(value).buffer);

export function meta(key: number, word = 0): Expression {
  return expression('meta', FIRST_WORD + word, key);
}

export function ct(key: number, direction?: number): Expression {
  return expression('ct', REGISTER, key, direction === undefined ? null : u8(direction));
}

/** @param word where the bytes go in a key of several parts */
export function transportBytes(offset: number, length: number, word = 0): Expression {
  return expression('payload', FIRST_WORD + word, TRANSPORT_HEADER, offset, length);
}

export function networkBytes(offset: number, length: number, word: number): Expression {
  return expression('payload', FIRST_WORD + word, NETWORK_HEADER, offset, length);
}

/** The rule does not match a packet that has no link-layer header. */
export function linkBytes(offset: number, length: number): Expression {
  return expression('payload', REGISTER, LINK_HEADER, offset, length);
}

export function and(mask: Uint8Array): Expression {
  const xor = new Uint8Array(mask.length);
  return expression('bitwise', REGISTER, REGISTER, mask.length, [mask], [xor]);
}

export function compare(operator: keyof typeof Comparison, value: Uint8Array): Expression {
  return expression('cmp', REGISTER, Comparison[operator], [value]);
}

export function isIn(set: string): Expression {
  return expression('lookup', set, REGISTER);
}

export function isNotIn(set: string): Expression {
  return expression('lookup', set, REGISTER, null, null, NFT_LOOKUP_F_INV);
}

/** The element gets the set's timeout. With one of its own, an update could exceed it, and a saved ruleset would not load. */
export function change(operation: keyof typeof SetOperation, set: string): Expression {
  return expression('dynset', set, null, SetOperation[operation], REGISTER);
}

/** A token bucket, in packets. */
export interface Rate {
  readonly perSecond: number;
  readonly burst: number;
}

/** Counts the packet, and matches if the rule's packets exceed the rate. */
export function exceeds(rate: Rate): Expression {
  return expression('limit', ...limitOf(rate));
}

/** The same with one bucket for each key. A new key does not match while the set is full. */
export function exceedsIn(set: string, rate: Rate): Expression {
  const limit = ['limit', limitOf(rate)];
  return expression('dynset', set, null, SetOperation.update, REGISTER, null, null, limit);
}

function limitOf({ perSecond, burst }: Rate): Attributes {
  return [networkU64(perSecond), networkU64(1), burst, NFT_LIMIT_PKTS, NFT_LIMIT_F_INV];
}

function networkU64(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}

function verdict(...data: Attributes): Expression {
  return expression('immediate', VERDICT_REGISTER, [null, data]);
}

/** Ends this table's chain. The packet still passes every other chain. */
export const accept: Expression = verdict(1);
export const drop: Expression = verdict(0);
/** Continues after the last `jump`. */
export const leave: Expression = verdict(NFT_RETURN);
export const jump = (chain: string): Expression => verdict(NFT_JUMP, chain);
export const goTo = (chain: string): Expression => verdict(NFT_GOTO, chain);

/** `queue to NUMBER bypass`, which needs CONFIG_NFT_QUEUE. */
export function queue(number: number): Expression {
  return expression('queue', networkU16(number), networkU16(1), networkU16(QUEUE_BYPASS));
}

/**
 * The same by iptables' NFQUEUE target, revision 3, which needs CONFIG_NFT_COMPAT.
 *
 * nft lists the target as the statement that this kernel lacks, so a saved ruleset would not load. A match that is always true comes
 * first, since no interface has a slash in its name. nft prints that name unescaped, which makes the rest of the line a comment.
 */
export function queueTarget(number: number): Expression {
  const info = new Uint8Array(Uint16Array.of(number, 1, QUEUE_BYPASS, 0).buffer);
  const name = Buffer.from('/" # "xtables'.padEnd(INTERFACE_NAME_BYTES, '\0'));
  const parts = [
    meta(MetaKey.inputName),
    compare('!=', name),
    expression('target', 'NFQUEUE', 3, info),
  ];
  return (writer) => {
    for (const write of parts) write(writer);
  };
}
