import ipaddr from 'ipaddr.js';
import { AF_INET } from '../constants.ts';

/**
 * Text of an address in network order: dotted for IPv4 (the first four bytes), RFC 5952 for IPv6.
 *
 * @param family 2 (AF_INET) or 10 (AF_INET6).
 */
export function formatAddress(family: number, bytes: Uint8Array): string {
  if (family === AF_INET) return bytes.subarray(0, 4).join('.');
  const address = new ipaddr.IPv6(Array.from({ length: 16 }, (_, index) => bytes[index] ?? 0));
  return address.isIPv4MappedAddress() ? `::ffff:${address.toIPv4Address()}` : address.toString();
}

export function macText(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(':');
}
