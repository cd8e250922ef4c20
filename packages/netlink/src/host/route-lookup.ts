import { AF_INET, AF_INET6 } from '../constants.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_ROUTE,
  NLM_F_REQUEST,
  NLMSG_ERROR,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { answersOf } from '../socket/nfnetlink.ts';
import { attribute } from './nftables-reader.ts';
import { RTA_DST, RTM_GETROUTE } from './route-message.ts';

const RTA_OIF = 4;
const ROUTE_HEADER_BYTES = 12;

/** As `ip route get`. */
export class RouteLookup {
  readonly #socket = new NetlinkSocket({ protocol: NETLINK_ROUTE });
  readonly #writer = new MessageWriter(0);

  /** @param address 4 or 16 bytes. @returns the index of the outgoing interface; 0 without a route */
  interfaceTo(address: Uint8Array): number {
    const writer = this.#writer;
    const header = new Uint8Array(ROUTE_HEADER_BYTES);
    header.set([address.length === 4 ? AF_INET : AF_INET6, 8 * address.length]);
    writer.clear();
    writer.begin(RTM_GETROUTE, NLM_F_REQUEST, 0);
    for (const byte of header) writer.u8(byte);
    writer.attributeBytes(RTA_DST, address, address.length);
    writer.end();
    this.#socket.send(writer.bytes, writer.length);
    const [answer] = answersOf(this.#socket);
    if (answer === undefined || answer.readUInt16LE(4) === NLMSG_ERROR) return 0;
    const attributes = answer.subarray(MESSAGE_HEADER_BYTES + ROUTE_HEADER_BYTES);
    return attribute(attributes, RTA_OIF)?.readUInt32LE() ?? 0;
  }

  close(): void {
    this.#socket.close();
  }
}
