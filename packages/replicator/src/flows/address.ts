import { isIP } from 'node:net';
import { AddressFamily } from '@raftwall/netlink/constants';
import { AddressFormatError } from '../errors.ts';

/** An address in network order: 16 bytes, of which IPv4 uses the first four. */
export interface Address {
  readonly family: number;
  readonly bytes: Uint8Array;
}

/** Addresses that share their first `bits` bits with `bytes`. */
export interface Prefix extends Address {
  readonly bits: number;
}

/** @throws {AddressFormatError} If `text` is no IPv4 or IPv6 address. */
export function parseAddress(text: string): Address {
  const bare = text.split('%')[0] ?? '';
  const version = isIP(bare);
  if (version === 0) throw new AddressFormatError(text);
  const bytes = new Uint8Array(16);
  if (version === 4) {
    bytes.set(bare.split('.').map(Number));
    return { family: AddressFamily.ipv4, bytes };
  }
  const [head = [], tail = []] = bare.split('::').map(bytesOf);
  bytes.set(head);
  bytes.set(tail, 16 - tail.length);
  return { family: AddressFamily.ipv6, bytes };
}

/** Of a valid IPv6 address, or of one side of its `::`. New settings bring thousands at once, and with ipaddr.js that stalls the event loop. */
function bytesOf(text: string): number[] {
  const bytes: number[] = [];
  for (const group of text.split(':')) {
    if (group.includes('.')) for (const part of group.split('.')) bytes.push(Number(part));
    else if (group !== '') {
      const word = Number.parseInt(group, 16);
      bytes.push(word >> 8, word & 0xff);
    }
  }
  return bytes;
}

/** Parses `ADDRESS/BITS`; a plain address is a prefix of all its bits. @throws {AddressFormatError} */
export function parsePrefix(text: string): Prefix {
  const [, addressText, bitsText] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  if (addressText === undefined) throw new AddressFormatError(text);
  const address = parseAddress(addressText);
  const bitsMax = address.family === AddressFamily.ipv4 ? 32 : 128;
  const bits = bitsText === undefined ? bitsMax : Number(bitsText);
  if (bits > bitsMax) throw new AddressFormatError(text);
  return { family: address.family, bytes: address.bytes, bits };
}

/** Whether `bytes` (16, as in `Address`) lie in the prefix; the caller compares families. */
export function prefixContains(prefix: Prefix, bytes: Uint8Array): boolean {
  const wholeBytes = prefix.bits >> 3;
  for (let i = 0; i < wholeBytes; i += 1) {
    if (prefix.bytes[i] !== bytes[i]) return false;
  }
  const restBits = prefix.bits & 7;
  if (restBits === 0) return true;
  const mask = (0xff << (8 - restBits)) & 0xff;
  return ((prefix.bytes[wholeBytes]! ^ bytes[wholeBytes]!) & mask) === 0;
}

export function sameAddress(left: Uint8Array, right: Uint8Array): boolean {
  for (let i = 0; i < 16; i += 1) if (left[i] !== right[i]) return false;
  return true;
}

/** Text of an address as people write it; IPv6 in the compressed form of RFC 5952. A listing calls it four times a flow, so it avoids ipaddr.js. */
export function formatAddress(family: number, bytes: Uint8Array): string {
  if (family !== AddressFamily.ipv4) return formatIpv6(bytes);
  return `${bytes[0]}.${bytes[1]}.${bytes[2]}.${bytes[3]}`;
}

function formatIpv6(bytes: Uint8Array): string {
  const groups: number[] = [];
  for (let i = 0; i < 16; i += 2) groups.push((bytes[i]! << 8) | bytes[i + 1]!);
  const { start, length } = longestZeroRun(groups);
  const isMapped = start === 0 && length === 5 && groups[5] === 0xffff;
  if (isMapped) return `::ffff:${bytes.subarray(12, 16).join('.')}`;
  const hex = groups.map((group) => group.toString(16));
  if (length < 2) return hex.join(':');
  return `${hex.slice(0, start).join(':')}::${hex.slice(start + length).join(':')}`;
}

function longestZeroRun(groups: readonly number[]): { start: number; length: number } {
  let best = { start: 0, length: 0 };
  let start = 0;
  for (let i = 0; i <= groups.length; i += 1) {
    if (groups[i] === 0) continue;
    if (i - start > best.length) best = { start, length: i - start };
    start = i + 1;
  }
  return best;
}
