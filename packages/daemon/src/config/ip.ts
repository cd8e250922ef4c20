import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';

/** @returns Null unless `text` is an IP address without a zone. Octal, hex and short IPv4 forms are refused. */
function parseIp(text: string): ipaddr.IPv4 | ipaddr.IPv6 | null {
  if (isIP(text) === 0 || text.includes('%')) return null;
  if (!text.includes(':')) return new ipaddr.IPv4(text.split('.').map(Number));
  // Without the zero, ipaddr.js reads ::192.0.2.1 as ::ffff:192.0.2.1.
  return ipaddr.IPv6.parse(text.replace(/^::(?=\d+\.)/, '0::'));
}

/** @returns The one spelling that an address has (RFC 5952), or null when `text` is no plain IP address. */
export function canonicalIp(text: string): string | null {
  const address = parseIp(text);
  return address === null ? null : ipText(Uint8Array.from(address.toByteArray()));
}

/** An address with a prefix length. */
export interface Prefix {
  readonly bytes: Uint8Array;
  readonly bits: number;
}

/** @returns Null when `text` is neither `ADDRESS/BITS` nor a bare address (then all bits count). */
export function parsePrefix(text: string): Prefix | null {
  const match = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text);
  const address = parseIp(match?.[1] ?? '');
  if (address === null) return null;
  const bytes = Uint8Array.from(address.toByteArray());
  const bits = match?.[2] === undefined ? bytes.length * 8 : Number(match[2]);
  return bits <= bytes.length * 8 ? { bytes, bits } : null;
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

/** The prefix's own address: all bits behind the prefix are zero. */
export function networkOf({ bytes, bits }: Prefix): Uint8Array {
  return bytes.map(
    (byte, index) => byte & (0xff << Math.max(0, Math.min(8, 8 + index * 8 - bits))),
  );
}

/** @returns The prefix without the bits behind it, in its one spelling, or null when `text` is none. */
export function canonicalPrefix(text: string): string | null {
  const prefix = parsePrefix(text);
  return prefix === null ? null : `${ipText(networkOf(prefix))}/${prefix.bits}`;
}

/** Whether two prefixes have an address in common. */
export function overlap(left: Prefix, right: Prefix): boolean {
  if (left.bytes.length !== right.bytes.length) return false;
  const bits = Math.min(left.bits, right.bits);
  for (let at = 0; 8 * at < bits; at += 1) {
    if ((left.bytes[at]! ^ right.bytes[at]!) >> Math.max(0, 8 * at + 8 - bits) !== 0) return false;
  }
  return true;
}

/** `127.0.0.0/8` and `::1`. */
export function isLoopback(text: string): boolean {
  return parseIp(text)?.range() === 'loopback';
}

/** `fe80::/10`: such an address is unique only on its link. */
export function isLinkLocal(text: string): boolean {
  return text.includes(':') && parseIp(text)?.range() === 'linkLocal';
}

/** Multicast and broadcast addresses. */
export function isGroupAddress(text: string): boolean {
  const range = parseIp(text)?.range();
  return range === 'multicast' || range === 'broadcast';
}

/** `0.0.0.0` and `::`. */
export function isWildcard(text: string): boolean {
  return parsePrefix(text)?.bytes.every((byte) => byte === 0) ?? false;
}

/** Splits `fe80::1%eth0` into the address and its zone. */
export function splitZone(host: string): { address: string; zone: string | null } {
  const at = host.indexOf('%');
  if (at < 0) return { address: host, zone: null };
  return { address: host.slice(0, at), zone: host.slice(at + 1) };
}

/** @returns The canonical text of 4 or 16 bytes. */
export function ipText(bytes: Uint8Array): string {
  const address = ipaddr.fromByteArray([...bytes]);
  const isMapped = address instanceof ipaddr.IPv6 && address.isIPv4MappedAddress();
  return isMapped ? `::ffff:${address.toIPv4Address()}` : address.toString();
}
