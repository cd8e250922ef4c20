import { AF_INET, AF_INET6, Protocol } from '../constants.ts';
import type { Pattern } from './packet-socket.ts';

/** ARP (RFC 826) or neighbor discovery (RFC 4861). Offsets count from the end of the Ethernet header. */
export interface NeighborProtocol {
  readonly family: number;
  readonly etherType: number;
  readonly replyBytes: Pattern;
  /** Where a reply has the neighbor's address, and where that ends. */
  readonly addressAt: number;
  readonly replyLength: number;
  readonly requestBytes: Pattern;
  /** Where a request has the neighbor's address. */
  readonly targetAt: number;
  readonly requestLength: number;
  /** The MAC address of a request to a neighbor whose own is unknown. */
  groupOf(neighbor: Uint8Array): Uint8Array;
  write(
    packet: Buffer,
    request: Pick<NeighborRequest, 'sourceMac' | 'source' | 'neighbor' | 'neighborMac'>,
  ): void;
  /** The MAC address of an announcement. */
  readonly allNodes: Uint8Array;
  /** A gratuitous ARP, or an unsolicited advertisement. It is as long as a request. */
  writeAnnouncement(packet: Buffer, mac: Uint8Array, address: Uint8Array): void;
}

export interface NeighborRequest {
  readonly interfaceIndex: number;
  readonly sourceMac: Uint8Array;
  /** 4 or 16 bytes each. */
  readonly source: Uint8Array;
  readonly neighbor: Uint8Array;
  /** With it, the request is a unicast. */
  readonly neighborMac: Uint8Array | null;
  /** Without `neighborMac`, a solicitation goes to every machine too, and not only to its multicast group. */
  readonly isForAll: boolean;
}

/** Ethernet, IPv4, their lengths, and the operation. */
const arpRequestHeader = Uint8Array.of(0, 1, 8, 0, 6, 4, 0, 1);
const ARP_REQUEST = 1;
const ARP_REPLY = 2;
export const broadcast = new Uint8Array(6).fill(0xff);

export const arp: NeighborProtocol = {
  family: AF_INET,
  etherType: 0x0806,
  replyBytes: [[7, ARP_REPLY]],
  addressAt: 14,
  replyLength: 18,
  requestBytes: [[7, ARP_REQUEST]],
  targetAt: 24,
  requestLength: 28,
  groupOf: () => broadcast,
  write(packet, { sourceMac, source, neighbor }) {
    packet.set(arpRequestHeader);
    packet.set(sourceMac, 8);
    packet.set(source, 14);
    packet.writeUIntBE(0, 18, 6);
    packet.set(neighbor, 24);
  },
  allNodes: broadcast,
  writeAnnouncement(packet, mac, address) {
    this.write(packet, { sourceMac: mac, source: address, neighbor: address, neighborMac: null });
  },
};

const NEIGHBOR_SOLICITATION = 135;
const NEIGHBOR_ADVERTISEMENT = 136;
const IPV6_HEADER_BYTES = 40;
const SOLICITATION_BYTES = 32;
/** The version, the length of the payload, its protocol and the hop limit. */
const ipv6Header = Uint8Array.of(0x60, 0, 0, 0, 0, SOLICITATION_BYTES, Protocol.icmpv6, 255);
const solicitationHeader = Uint8Array.of(NEIGHBOR_SOLICITATION, 0, 0, 0, 0, 0, 0, 0);
/** With the flags Router and Override. Without the first, hosts would drop their default route. */
const advertisementHeader = Uint8Array.of(NEIGHBOR_ADVERTISEMENT, 0, 0, 0, 0xa0, 0, 0, 0);
const allNodesAddress = Uint8Array.of(0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1);
const targetMacOption = Uint8Array.of(2, 1);
const sourceMacOption = Uint8Array.of(1, 1);
const solicitedNodePrefix = Uint8Array.of(0xff, 2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0xff);

export const neighborDiscovery: NeighborProtocol = {
  family: AF_INET6,
  etherType: 0x86dd,
  replyBytes: [
    [6, Protocol.icmpv6],
    [IPV6_HEADER_BYTES, NEIGHBOR_ADVERTISEMENT],
  ],
  addressAt: 48,
  replyLength: 64,
  requestBytes: [
    [6, Protocol.icmpv6],
    [IPV6_HEADER_BYTES, NEIGHBOR_SOLICITATION],
  ],
  targetAt: 48,
  requestLength: IPV6_HEADER_BYTES + SOLICITATION_BYTES,
  groupOf: (neighbor) => Uint8Array.of(0x33, 0x33, 0xff, ...neighbor.subarray(13)),
  write(packet, { sourceMac, source, neighbor, neighborMac }) {
    packet.set(ipv6Header);
    packet.set(source, 8);
    packet.set(neighbor, 24);
    if (neighborMac === null) packet.set(solicitedNodePrefix, 24);
    packet.set(solicitationHeader, IPV6_HEADER_BYTES);
    packet.set(neighbor, 48);
    packet.set(sourceMacOption, 64);
    packet.set(sourceMac, 66);
    writeChecksum(packet);
  },
  allNodes: Uint8Array.of(0x33, 0x33, 0, 0, 0, 1),
  writeAnnouncement(packet, mac, address) {
    packet.set(ipv6Header);
    packet.set(address, 8);
    packet.set(allNodesAddress, 24);
    packet.set(advertisementHeader, IPV6_HEADER_BYTES);
    packet.set(address, 48);
    packet.set(targetMacOption, 64);
    packet.set(mac, 66);
    writeChecksum(packet);
  },
};

/** The checksum covers both addresses, the length and the protocol too. */
function writeChecksum(packet: Buffer): void {
  let sum = SOLICITATION_BYTES + Protocol.icmpv6;
  for (let at = 8; at < IPV6_HEADER_BYTES + SOLICITATION_BYTES; at += 2)
    sum += packet.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  packet.writeUInt16BE(~sum & 0xffff, IPV6_HEADER_BYTES + 2);
}
