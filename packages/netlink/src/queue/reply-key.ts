import type { ExpectingFlow } from '../conntrack/conntrack-expectation.ts';
import { inverseL4, l4Shape } from '../conntrack/l4-word.ts';
import { AF_INET, AF_INET6, Protocol } from '../constants.ts';

const IPV4_HEADER_BYTES = 20;
const IPV6_HEADER_BYTES = 40;
/** Hop-by-hop options, routing, fragment and destination options. Only a packet inside an ICMP error still has a fragment header. */
const EXTENSION_HEADERS: ReadonlySet<number> = new Set([0, 43, 44, 60]);
const ICMP_HEADER_BYTES = 8;
export const TCP_FLAGS_OFFSET = 13;
const TCP_SYN = 0x02;
const TCP_RST = 0x04;

/** The types that quote the packet which has caused them, by protocol. */
export const icmpErrorTypes: ReadonlyMap<number, readonly number[]> = new Map([
  [Protocol.icmp, [3, 11, 12]],
  [Protocol.icmpv6, [1, 2, 3, 4]],
]);

export interface PacketKey {
  /** Conntrack has seen only a `reply`. A `refusal` is an RST or an ICMP error, and a `challenge` is a bare ACK. */
  readonly kind: 'reply' | 'arrival' | 'refusal' | 'challenge';
  /** For a reply the flow's original tuple, otherwise the tuple under which conntrack will search. null if the headers are incomplete. */
  readonly key: ExpectingFlow | null;
}

/** Reads an IP packet that conntrack has not seen yet. */
export function readArrival(packet: Buffer): PacketKey {
  const { protocol = -1, header = packet } = transportOf(packet) ?? {};
  if (icmpErrorTypes.get(protocol)?.includes(header[0]!)) {
    return { kind: 'refusal', key: keyOfReply(header.subarray(ICMP_HEADER_BYTES)) };
  }
  const kind = protocol === Protocol.tcp ? kindOfSegment(header[TCP_FLAGS_OFFSET]!) : 'arrival';
  return { kind, key: keyOfPacket(packet) };
}

function kindOfSegment(flags: number): PacketKey['kind'] {
  if (flags & TCP_RST) return 'refusal';
  return flags & TCP_SYN ? 'arrival' : 'challenge';
}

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
function keyOfPacket(packet: Buffer): ExpectingFlow | null {
  const transport = transportOf(packet);
  if (transport === null) return null;
  const { isIpv4, protocol, header } = transport;
  const l4 = l4Of(protocol, header);
  if (l4 === null) return null;
  const [sourceAt, length] = isIpv4 ? [12, 4] : [8, 16];
  const address = (from: number): Uint8Array => {
    const bytes = new Uint8Array(16);
    // `copy` would move the array out of V8's heap, which costs more than this loop.
    for (let at = 0; at < length; at++) bytes[at] = packet[from + at]!;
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

function transportOf(packet: Buffer): { isIpv4: boolean; protocol: number; header: Buffer } | null {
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
  return { isIpv4, protocol, header: packet.subarray(at) };
}

/** Conntrack has keys for PPTP's GRE only, whose tunnels are not replicated. */
function l4Of(protocol: number, header: Buffer): number | null {
  const shape = l4Shape(protocol);
  if (shape === 'none' || protocol === Protocol.gre) return 0;
  if (header.length < (shape === 'ports' ? 4 : 6)) return null;
  if (shape === 'ports') return header.readUInt32BE(0);
  return ((header.readUInt16BE(4) << 16) | header.readUInt16BE(0)) >>> 0;
}
