import { AF_INET, AF_INET6 } from '../constants.ts';
import { formatAddress } from '../socket/ip-address.ts';
import { MESSAGE_HEADER_BYTES, NLA_TYPE_MASK } from '../socket/netlink-protocol.ts';

// linux/rtnetlink.h. The headers of routes, rules and neighbors have the same length.
export const FAMILY_HEADER_BYTES = 12;
export const RouteAttribute = {
  destination: 1,
  source: 2,
  inInterface: 3,
  outInterface: 4,
  gateway: 5,
  metrics: 8,
  multipath: 9,
  table: 15,
  mark: 16,
  via: 18,
  protocol: 27,
  sourcePort: 28,
  destinationPort: 29,
  nextHopId: 30,
} as const;
const RTAX_MTU = 2;
export const RTN_UNICAST = 1;
const RTM_F_CLONED = 0x200;
const NEXT_HOP_BYTES = 8;

export interface KernelHop {
  readonly interfaceIndex: number;
  readonly gateway: string | null;
  /** Only in a route with several hops. */
  readonly weight?: number;
}

export interface KernelRoute {
  /** As ADDRESS/LENGTH. */
  readonly network: string;
  readonly table: number;
  /** Who has added it, as in /etc/iproute2/rt_protos. */
  readonly protocol: number;
  /** With the sysctl `nexthop_compat_mode` off, a route that uses `ip nexthop` has none, but only the id. */
  readonly hops: readonly KernelHop[];
  readonly nextHopId: number;
  /** 0 if it has that of its interface. */
  readonly mtu: number;
}

/** By type: where the value of each attribute between two offsets begins. */
export function attributeOffsets(
  bytes: Buffer,
  start: number,
  end: number,
): (number | undefined)[] {
  const offsets: number[] = [];
  for (let at = start; at + 4 <= end; ) {
    const length = bytes.readUInt16LE(at);
    if (length < 4 || at + length > end) break;
    offsets[bytes.readUInt16LE(at + 2) & NLA_TYPE_MASK] = at + 4;
    at += (length + 3) & ~3;
  }
  return offsets;
}

/** Those of a whole message about a route, a rule or a neighbor. */
export function bodyOffsets(message: Buffer): (number | undefined)[] {
  return attributeOffsets(message, MESSAGE_HEADER_BYTES + FAMILY_HEADER_BYTES, message.length);
}

/** @param at undefined for the unspecified address */
export function addressAt(bytes: Buffer, family: number, at: number | undefined): string {
  if (at === undefined) return family === AF_INET ? '0.0.0.0' : '::';
  if (family === AF_INET) return `${bytes[at]}.${bytes[at + 1]}.${bytes[at + 2]}.${bytes[at + 3]}`;
  return formatAddress(AF_INET6, bytes.subarray(at));
}

/** @param at undefined for 0 */
export function integerAt(bytes: Buffer, at: number | undefined): number {
  return at === undefined ? 0 : bytes.readUInt32LE(at);
}

/** null unless it is a unicast route of a table. */
export function decodeRoute(message: Buffer): KernelRoute | null {
  const header = MESSAGE_HEADER_BYTES;
  const isCached = (message.readUInt32LE(header + 8) & RTM_F_CLONED) !== 0;
  if (message[header + 7] !== RTN_UNICAST || isCached) return null;
  const [family, bits] = [message[header]!, message[header + 1]!];
  const offsets = bodyOffsets(message);
  const metricsAt = offsets[RouteAttribute.metrics];
  const metrics =
    metricsAt === undefined ? [] : attributeOffsets(message, metricsAt, endOf(message, metricsAt));
  return {
    network: `${addressAt(message, family, offsets[RouteAttribute.destination])}/${bits}`,
    table: integerAt(message, offsets[RouteAttribute.table]),
    protocol: message[header + 5]!,
    hops: hopsOf(message, family, offsets),
    nextHopId: integerAt(message, offsets[RouteAttribute.nextHopId]),
    mtu: integerAt(message, metrics[RTAX_MTU]),
  };
}

export function endOf(bytes: Buffer, valueAt: number): number {
  return valueAt - 4 + bytes.readUInt16LE(valueAt - 4);
}

function hopsOf(
  message: Buffer,
  family: number,
  offsets: readonly (number | undefined)[],
): KernelHop[] {
  const start = offsets[RouteAttribute.multipath];
  if (start === undefined) {
    const interfaceIndex = integerAt(message, offsets[RouteAttribute.outInterface]);
    return interfaceIndex === 0
      ? []
      : [{ interfaceIndex, gateway: gatewayOf(message, family, offsets) }];
  }
  const hops: KernelHop[] = [];
  for (let at = start; at + NEXT_HOP_BYTES <= endOf(message, start); ) {
    const length = Math.max(NEXT_HOP_BYTES, message.readUInt16LE(at));
    const own = attributeOffsets(message, at + NEXT_HOP_BYTES, at + length);
    hops.push({
      interfaceIndex: message.readUInt32LE(at + 4),
      gateway: gatewayOf(message, family, own),
      weight: message[at + 3]! + 1,
    });
    at += (length + 3) & ~3;
  }
  return hops;
}

/** An IPv4 route may have an IPv6 gateway. */
function gatewayOf(
  message: Buffer,
  family: number,
  offsets: readonly (number | undefined)[],
): string | null {
  const [plain, via] = [offsets[RouteAttribute.gateway], offsets[RouteAttribute.via]];
  if (plain !== undefined) return addressAt(message, family, plain);
  return via === undefined ? null : addressAt(message, message.readUInt16LE(via), via + 2);
}
