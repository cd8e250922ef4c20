// The daemon's configuration uses this file too, so it loads no other part of the replicator than its errors.
import { isIP } from 'node:net';
import { AddressFamily } from '@raftwall/netlink/constants';
import { AddressFormatError } from './errors.ts';

/** An address in network order: 16 bytes, of which IPv4 uses the first four. */
export interface Address {
  readonly family: number;
  readonly bytes: Uint8Array;
}

/** Addresses that share their first `bits` bits with `bytes`. */
export interface Prefix extends Address {
  readonly bits: number;
}

/** Ignores a zone. @throws {AddressFormatError} If `text` is no IPv4 or IPv6 address. */
export function parseAddress(text: string): Address {
  const address = readAddress(splitZone(text).address);
  if (address === null) throw new AddressFormatError(text);
  return address;
}

/** @returns Null unless `bare` is an IP address without a zone. Octal, hex and short IPv4 forms are refused. */
export function readAddress(bare: string): Address | null {
  const version = isIP(bare);
  if (version === 0 || bare.includes('%')) return null;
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

/** Parses `ADDRESS/BITS`, and ignores a zone; a plain address is a prefix of all its bits. @throws {AddressFormatError} */
export function parsePrefix(text: string): Prefix {
  const prefix = readPrefix(text, parseAddress);
  if (prefix === null) throw new AddressFormatError(text);
  return prefix;
}

/** @returns Null unless `text` is `ADDRESS/BITS` or a plain address. */
export function readPrefix(text: string, addressOf = readAddress): Prefix | null {
  const [, addressText, bitsText] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const address = addressText === undefined ? null : addressOf(addressText);
  if (address === null) return null;
  const bitsMax = address.family === AddressFamily.ipv4 ? 32 : 128;
  const bits = bitsText === undefined ? bitsMax : Number(bitsText);
  return bits > bitsMax ? null : { family: address.family, bytes: address.bytes, bits };
}

/** The prefix's own address: all bits after the prefix are zero. */
export function networkBytes({ bytes, bits }: Omit<Prefix, 'family'>): Uint8Array {
  const keptBits = (at: number): number => Math.min(8, Math.max(0, bits - 8 * at));
  return bytes.map((byte, at) => byte & (0xff00 >> keptBits(at)));
}

/** Whether `bytes` lie in the prefix; the caller compares families. */
export function prefixContains(prefix: Omit<Prefix, 'family'>, bytes: Uint8Array): boolean {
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

/** Splits `fe80::1%eth0` into the address and its zone. */
export function splitZone(host: string): { address: string; zone: string | null } {
  const at = host.indexOf('%');
  if (at < 0) return { address: host, zone: null };
  return { address: host.slice(0, at), zone: host.slice(at + 1) };
}

/** Node.js takes neither an interface's index nor other characters. */
export function isUsableZone(zone: string): boolean {
  return /^(?!\d+$)[a-z\d.-]{1,15}$/i.test(zone);
}

/** Whether a valid address lies in `fe80::/10`. Such an address is unique only on its link. */
export function isLinkLocal(address: string): boolean {
  return /^fe[89ab][\da-f]:/i.test(address);
}

/** @returns The one spelling that an address has (RFC 5952), or null when `text` is no IP address without a zone. */
export function canonicalIp(text: string): string | null {
  const address = readAddress(text);
  return address === null ? null : formatAddress(address.family, address.bytes);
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
