import type { ExpectingFlow } from '../conntrack/conntrack-expectation.ts';
import { inverseL4, l4Shape } from '../conntrack/l4-word.ts';
import { AF_INET, AF_INET6, Protocol } from '../constants.ts';

const IPV4_HEADER_BYTES = 20;
const IPV6_HEADER_BYTES = 40;
/** Hop-by-hop options, routing and destination options. Conntrack has removed a fragment header. */
const EXTENSION_HEADERS: ReadonlySet<number> = new Set([0, 43, 60]);

/**
 * The original tuple of the flow that an IP packet replies to, after NAT. A packet does not show its zone, so that is 0.
 *
 * @returns null if the headers are incomplete
 */
export function keyOfReply(packet: Buffer): ExpectingFlow | null {
  const own = keyOfPacket(packet);
  if (own === null) return null;
  const { protocol, originalSource, originalDestination, originalL4 } = own;
  return {
    ...own,
    originalSource: originalDestination,
    originalDestination: originalSource,
    originalL4: inverseL4(protocol, originalL4),
  };
}

/** The packet's own tuple, otherwise as `keyOfReply`. */
export function keyOfPacket(packet: Buffer): ExpectingFlow | null {
  const isIpv4 = packet[0]! >> 4 === 4;
  if (packet.length < (isIpv4 ? IPV4_HEADER_BYTES : IPV6_HEADER_BYTES)) return null;
  let protocol = packet[isIpv4 ? 9 : 6]!;
  let at = isIpv4 ? 4 * (packet[0]! & 0xf) : IPV6_HEADER_BYTES;
  while (!isIpv4 && (EXTENSION_HEADERS.has(protocol) || protocol === Protocol.ah)) {
    if (at + 2 > packet.length) return null;
    const length = protocol === Protocol.ah ? 4 * (packet[at + 1]! + 2) : 8 * (packet[at + 1]! + 1);
    protocol = packet[at]!;
    at += length;
  }
  const l4 = l4Of(protocol, packet.subarray(at));
  if (l4 === null) return null;
  const [sourceAt, length] = isIpv4 ? [12, 4] : [8, 16];
  const address = (from: number): Uint8Array => {
    const bytes = new Uint8Array(16);
    packet.copy(bytes, 0, from, from + length);
    return bytes;
  };
  return {
    family: isIpv4 ? AF_INET : AF_INET6,
    protocol,
    zone: 0,
    originalSource: address(sourceAt),
    originalDestination: address(sourceAt + length),
    originalL4: l4,
  };
}

/** Conntrack has keys for PPTP's GRE only, whose tunnels are not replicated. */
function l4Of(protocol: number, header: Buffer): number | null {
  const shape = l4Shape(protocol);
  if (shape === 'none' || protocol === Protocol.gre) return 0;
  if (header.length < (shape === 'ports' ? 4 : 6)) return null;
  if (shape === 'ports') return header.readUInt32BE(0);
  return ((header.readUInt16BE(4) << 16) | header.readUInt16BE(0)) >>> 0;
}
