import { AF_INET, AF_INET6, Protocol } from '../constants.ts';
import { addressAt } from './kernel-route.ts';
import { PacketSocket, toThisHost } from './packet-socket.ts';

/** Where an IP header has its fields. The source address is followed by the destination. */
const headers = [
  { family: AF_INET, etherType: 0x0800, protocolAt: 9, sourceAt: 12, addressBytes: 4 },
  { family: AF_INET6, etherType: 0x86dd, protocolAt: 6, sourceAt: 8, addressBytes: 16 },
] as const;
type Header = (typeof headers)[number];

const IPV6_HEADER_BYTES = 40;
const Tcp = { portsBytes: 4, acknowledgedAt: 8, flagsAt: 13, ack: 0x10 } as const;
const connectionsMax = 4_096;

/**
 * Finds the hosts that answer TCP traffic through one interface. A host that acknowledges more than before has received new data, so both
 * directions work. A retransmission, a flood or a broadcast shows nothing of the kind.
 */
export class AnswerSocket {
  readonly #sockets = new Map<Header, PacketSocket>();
  /** By addresses and ports: the last acknowledgment number. */
  readonly #acknowledged = new Map<string, number>();

  /** It sees every TCP packet that arrives there, so close it as soon as possible. @throws {NetlinkError} */
  constructor(interfaceIndex: number) {
    try {
      for (const header of headers) {
        const socket = new PacketSocket({
          etherType: header.etherType,
          interfaceIndex,
          patterns: [[[header.protocolAt, Protocol.tcp], toThisHost]],
          bufferBytes: 512 * 1024,
          packetsMax: 512,
        });
        this.#sockets.set(header, socket);
      }
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** @returns the addresses of the hosts that have answered since the last call */
  receive(): Set<string> {
    const hosts = new Set<string>();
    for (const [header, socket] of this.#sockets) {
      socket.receive((packet, length) => {
        if (this.#isAnswer(header, packet, length))
          hosts.add(addressAt(packet, header.family, header.sourceAt));
      });
    }
    return hosts;
  }

  close(): void {
    for (const socket of this.#sockets.values()) socket.close();
  }

  #isAnswer({ family, sourceAt, addressBytes }: Header, packet: Buffer, length: number): boolean {
    const tcpAt = family === AF_INET ? 4 * (packet[0]! & 0x0f) : IPV6_HEADER_BYTES;
    if (length <= tcpAt + Tcp.flagsAt || (packet[tcpAt + Tcp.flagsAt]! & Tcp.ack) === 0)
      return false;
    const connection =
      packet.toString('latin1', sourceAt, sourceAt + 2 * addressBytes) +
      packet.toString('latin1', tcpAt, tcpAt + Tcp.portsBytes);
    const before = this.#acknowledged.get(connection);
    const acknowledged = packet.readInt32BE(tcpAt + Tcp.acknowledgedAt);
    if (this.#acknowledged.size >= connectionsMax) this.#acknowledged.clear();
    this.#acknowledged.set(connection, acknowledged);
    // The numbers wrap around.
    return before !== undefined && ((acknowledged - before) | 0) > 0;
  }
}
