import { AddressFamily } from '@raftwall/netlink/constants';
import {
  formatAddress,
  networkBytes,
  prefixContains,
  readAddress,
  readPrefix,
} from '@raftwall/replicator/address';

export {
  canonicalIp,
  isLinkLocal,
  isUsableZone,
  networkBytes,
  splitZone,
} from '@raftwall/replicator/address';

/** An address with a prefix length. */
export interface Prefix {
  /** 4 or 16. */
  readonly bytes: Uint8Array;
  readonly bits: number;
}

/** @returns Null when `text` is neither `ADDRESS/BITS` nor a bare address (then all bits count). */
export function parsePrefix(text: string): Prefix | null {
  const prefix = readPrefix(text);
  if (prefix === null) return null;
  const { family, bytes, bits } = prefix;
  return { bytes: family === AddressFamily.ipv4 ? bytes.slice(0, 4) : bytes, bits };
}

const parsedLists = new WeakMap<readonly string[], readonly Prefix[]>();

/** A list of a valid configuration. It is parsed once, however often it is compared. */
export function parsePrefixes(texts: readonly string[]): readonly Prefix[] {
  if (!parsedLists.has(texts))
    parsedLists.set(
      texts,
      texts.map((it) => parsePrefix(it)!),
    );
  return parsedLists.get(texts)!;
}

/** @returns The prefix without the bits behind it, in its one spelling, or null when `text` is none. */
export function canonicalPrefix(text: string): string | null {
  const prefix = parsePrefix(text);
  return prefix === null ? null : `${ipText(networkBytes(prefix))}/${prefix.bits}`;
}

/** Whether two prefixes have an address in common. */
export function overlap(left: Prefix, right: Prefix): boolean {
  if (left.bytes.length !== right.bytes.length) return false;
  const [wide, narrow] = left.bits <= right.bits ? [left, right] : [right, left];
  return prefixContains(wide, narrow.bytes);
}

/** false also if one of the two is not valid. */
export function hasAddress(prefix: string, address: string): boolean {
  const [a, b] = [parsePrefix(prefix), parsePrefix(address)];
  return a !== null && b !== null && overlap(a, b);
}

function isAddressIn(text: string, prefixes: readonly string[]): boolean {
  return readAddress(text) !== null && prefixes.some((prefix) => hasAddress(prefix, text));
}

export function isLoopback(text: string): boolean {
  return isAddressIn(text, ['127.0.0.0/8', '::1']);
}

/** Multicast and broadcast addresses. */
export function isGroupAddress(text: string): boolean {
  return isAddressIn(text, ['224.0.0.0/4', '255.255.255.255', 'ff00::/8']);
}

/** `0.0.0.0` and `::`. */
export function isWildcard(text: string): boolean {
  return parsePrefix(text)?.bytes.every((byte) => byte === 0) ?? false;
}

/** @returns The canonical text of 4 or 16 bytes. */
export function ipText(bytes: Uint8Array): string {
  return formatAddress(bytes.length === 4 ? AddressFamily.ipv4 : AddressFamily.ipv6, bytes);
}
