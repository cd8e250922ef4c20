import { AF_INET, AF_INET6, Protocol } from '../constants.ts';
import { RTM_GETROUTE } from '../host/route-message.ts';
import { nativeBytes } from '../socket/libc.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_ROUTE,
  NLM_F_REQUEST,
  NLMSG_ERROR,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import {
  decodeRoute,
  FAMILY_HEADER_BYTES,
  type KernelRoute,
  RouteAttribute,
} from './kernel-route.ts';

const RTM_F_LOOKUP_TABLE = 0x1000;
const RTM_F_FIB_MATCH = 0x2000;

interface ForwardedPacket {
  /** 4 or 16 bytes each. */
  readonly source: Uint8Array;
  readonly destination: Uint8Array;
  /** Where it arrives. With 0, it is routed as the machine's own packet, and `source` does not count. */
  readonly interfaceIndex: number;
  readonly mark: number;
  readonly protocol: number;
  readonly sourcePort: number;
  readonly destinationPort: number;
}

/** Whether the kernel takes that protocol in a lookup. It refuses any other, so a lookup cannot match an ip rule for ESP or GRE. */
export function canLookUp(protocol: number, destination: Uint8Array): boolean {
  const icmp = destination.length === 4 ? Protocol.icmp : Protocol.icmpv6;
  return protocol === Protocol.tcp || protocol === Protocol.udp || protocol === icmp;
}

/** As `ip route get fibmatch DESTINATION from SOURCE iif INTERFACE`. The kernel takes no lock for it. */
export class ForwardingLookup {
  readonly #socket = new NetlinkSocket({ protocol: NETLINK_ROUTE });
  readonly #writer = new MessageWriter(0);
  readonly #answer = Buffer.from(nativeBytes(8_192).buffer);
  readonly #scratch = Buffer.alloc(FAMILY_HEADER_BYTES);

  /** @returns the errno of a refusal, or null if the packet is not forwarded @throws {NetlinkError} */
  routeOf(packet: ForwardedPacket): KernelRoute | number | null {
    this.#writeRequest(packet);
    this.#socket.send(this.#writer.bytes, this.#writer.length);
    const answer = this.#answer.subarray(0, this.#socket.receive(this.#answer, false));
    if (answer.length === 0) return null;
    if (answer.readUInt16LE(4) === NLMSG_ERROR) return -answer.readInt32LE(MESSAGE_HEADER_BYTES);
    return decodeRoute(answer);
  }

  close(): void {
    this.#socket.close();
  }

  #writeRequest(packet: ForwardedPacket): void {
    const { source, destination, interfaceIndex, protocol } = packet;
    const [writer, header] = [this.#writer, this.#scratch];
    header[0] = destination.length === 4 ? AF_INET : AF_INET6;
    header[1] = 8 * destination.length;
    header[2] = interfaceIndex === 0 ? 0 : 8 * source.length;
    header[3] = 0;
    header.writeUInt32LE(RTM_F_LOOKUP_TABLE | RTM_F_FIB_MATCH, 8);
    writer.clear();
    writer.begin(RTM_GETROUTE, NLM_F_REQUEST, 0);
    for (let at = 0; at < header.length; at += 1) writer.u8(header[at]!);
    writer.attributeBytes(RouteAttribute.destination, destination, destination.length);
    this.#writeInteger(RouteAttribute.mark, packet.mark);
    if (interfaceIndex !== 0) {
      writer.attributeBytes(RouteAttribute.source, source, source.length);
      this.#writeInteger(RouteAttribute.inInterface, interfaceIndex);
    }
    if (canLookUp(protocol, destination)) writer.attributeU8(RouteAttribute.protocol, protocol);
    if (protocol === Protocol.tcp || protocol === Protocol.udp) {
      writer.attributeU16(RouteAttribute.sourcePort, packet.sourcePort);
      writer.attributeU16(RouteAttribute.destinationPort, packet.destinationPort);
    }
    writer.end();
  }

  /** In the machine's byte order. */
  #writeInteger(type: number, value: number): void {
    this.#scratch.writeUInt32LE(value >>> 0);
    this.#writer.attributeBytes(type, this.#scratch, 4);
  }
}
