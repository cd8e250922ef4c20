import { AF_INET } from '../constants.ts';
import { macText } from '../socket/ip-address.ts';
import { addressAt } from './kernel-route.ts';
import {
  arp,
  broadcast,
  type NeighborProtocol,
  type NeighborRequest,
  neighborDiscovery,
} from './neighbor-packets.ts';
import { PacketSocket, toThisHost } from './packet-socket.ts';

/** It follows each request as padding, which hosts ignore. By it, the filter tells the requests of other firewalls from all others. */
const trailer = Buffer.from('rftw');

export interface NeighborListener {
  /** Also for the replies to the kernel's own requests. */
  onReply(interfaceIndex: number, address: string, mac: string): void;
  /** Another firewall has asked for that address. */
  onRequest(interfaceIndex: number, address: string): void;
}

/** Sends ARP requests or neighbor solicitations on any interface, beside the kernel's neighbor table. */
export class NeighborSocket {
  readonly #socket: PacketSocket;
  readonly #protocol: NeighborProtocol;

  /** @throws {NetlinkError} EPERM without CAP_NET_RAW. */
  constructor(family: number) {
    const protocol = family === AF_INET ? arp : neighborDiscovery;
    const trailerBytes = [...trailer].map((it, at) => [protocol.requestLength + at, it] as const);
    this.#protocol = protocol;
    this.#socket = new PacketSocket({
      etherType: protocol.etherType,
      interfaceIndex: 0,
      // A gratuitous reply would not show that a request has arrived.
      patterns: [
        [...protocol.replyBytes, toThisHost],
        [...protocol.requestBytes, ...trailerBytes],
      ],
      // A driver may charge a page for each reply, and the queue of a stuck interface keeps its requests.
      bufferBytes: 8 * 1024 * 1024,
      packetsMax: 8_192,
    });
  }

  send(request: NeighborRequest): void {
    const protocol = this.#protocol;
    const { interfaceIndex, neighborMac, neighbor, isForAll } = request;
    const mac = neighborMac ?? (isForAll ? broadcast : protocol.groupOf(neighbor));
    this.#socket.send(interfaceIndex, mac, (packet) => {
      protocol.write(packet, request);
      return protocol.requestLength + trailer.copy(packet, protocol.requestLength);
    });
  }

  /** Tells all neighbors on the interface that an own address has this MAC address. */
  announce(interfaceIndex: number, mac: Uint8Array, address: Uint8Array): void {
    const protocol = this.#protocol;
    this.#socket.send(interfaceIndex, protocol.allNodes, (packet) => {
      protocol.writeAnnouncement(packet, mac, address);
      return protocol.requestLength;
    });
  }

  receive(listener: NeighborListener): void {
    const { family, replyBytes, replyLength, addressAt: replierAt, targetAt } = this.#protocol;
    this.#socket.receive((packet, length, interfaceIndex, mac) => {
      if (length < replyLength) return;
      if (replyBytes.every(([offset, value]) => packet[offset] === value))
        listener.onReply(interfaceIndex, addressAt(packet, family, replierAt), macText(mac));
      else listener.onRequest(interfaceIndex, addressAt(packet, family, targetAt));
    });
  }

  close(): void {
    this.#socket.close();
  }
}
