import { AF_INET, AF_PACKET } from '../constants.ts';
import { checked, libc, nativeBytes } from '../socket/libc.ts';
import {
  attachFilter,
  MSG_DONTWAIT,
  setReceiveBuffer,
  setSendBuffer,
} from '../socket/netlink-socket.ts';
import { addressAt } from './kernel-route.ts';
import {
  arp,
  type NeighborProtocol,
  type NeighborRequest,
  neighborDiscovery,
} from './neighbor-packets.ts';

// linux/socket.h, if_packet.h and filter.h.
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;
const SOCKADDR_LL_BYTES = 20;
const MAC_AT = 12;
const MAC_BYTES = 6;
const PACKET_HOST = 0;
const SKF_AD_PKTTYPE = -0x1000 + 4;
const Bpf = { loadByte: 0x30, jumpIfEqual: 0x15, return: 0x06 } as const;

const PACKET_BYTES_MAX = 128;
/** A driver may charge a page for each reply, and the queue of a stuck interface keeps its requests. */
const BUFFER_BYTES = 8 * 1024 * 1024;
/** In one call, so that a flood cannot keep the thread busy. */
const REPLIES_MAX = 8_192;

/** Sends ARP requests or neighbor solicitations on any interface, beside the kernel's neighbor table. It never waits. */
export class NeighborSocket {
  readonly #fd: number;
  readonly #protocol: NeighborProtocol;
  readonly #packet = Buffer.from(nativeBytes(PACKET_BYTES_MAX).buffer);
  readonly #to = Buffer.from(nativeBytes(SOCKADDR_LL_BYTES).buffer);
  readonly #from = Buffer.from(nativeBytes(SOCKADDR_LL_BYTES).buffer);
  readonly #fromMac = this.#from.subarray(MAC_AT, MAC_AT + MAC_BYTES);
  readonly #fromLength = nativeBytes(4);

  /** @throws {NetlinkError} EPERM without CAP_NET_RAW. */
  constructor(family: number) {
    this.#protocol = family === AF_INET ? arp : neighborDiscovery;
    this.#to.writeUInt16LE(AF_PACKET, 0);
    this.#to.writeUInt16BE(this.#protocol.etherType, 2);
    this.#to[MAC_AT - 1] = MAC_BYTES;
    this.#fd = checked('socket', libc.socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    try {
      attachFilter(this.#fd, replyFilter(this.#protocol));
      setReceiveBuffer(this.#fd, BUFFER_BYTES);
      setSendBuffer(this.#fd, BUFFER_BYTES);
      checked('bind', libc.bind(this.#fd, this.#to, this.#to.length));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** A request that the interface cannot take is lost. */
  send(request: NeighborRequest): void {
    const length = this.#protocol.write(this.#packet, request);
    this.#to.writeUInt32LE(request.interfaceIndex, 4);
    this.#to.set(request.neighborMac ?? this.#protocol.groupOf(request.neighbor), MAC_AT);
    libc.sendto(this.#fd, this.#packet, length, MSG_DONTWAIT, this.#to, this.#to.length);
  }

  /** Also delivers the replies to the kernel's own requests. Each `mac` is valid during its call. */
  receive(onReply: (interfaceIndex: number, address: string, mac: Uint8Array) => void): void {
    const [packet, protocol] = [this.#packet, this.#protocol];
    for (let count = 0; count < REPLIES_MAX; count += 1) {
      this.#fromLength[0] = SOCKADDR_LL_BYTES;
      const length = libc.recvfrom(
        this.#fd,
        packet,
        packet.length,
        MSG_DONTWAIT,
        this.#from,
        this.#fromLength,
      );
      if (length < 0) return;
      if (length < protocol.replyLength) continue;
      onReply(
        this.#from.readUInt32LE(4),
        addressAt(packet, protocol.family, protocol.addressAt),
        this.#fromMac,
      );
    }
  }

  close(): void {
    libc.close(this.#fd);
  }
}

/** Passes only the replies to this machine's MAC address. A gratuitous one would not show that a request has arrived. */
function replyFilter({ replyBytes }: NeighborProtocol): Uint8Array {
  const tests = [...replyBytes, [SKF_AD_PKTTYPE, PACKET_HOST] as const];
  const program = [
    ...tests.flatMap(([offset, value], at) => [
      { code: Bpf.loadByte, value: offset, skippedIfFalse: 0 },
      { code: Bpf.jumpIfEqual, value, skippedIfFalse: 2 * (tests.length - at) - 1 },
    ]),
    { code: Bpf.return, value: PACKET_BYTES_MAX, skippedIfFalse: 0 },
    { code: Bpf.return, value: 0, skippedIfFalse: 0 },
  ];
  const bytes = Buffer.from(nativeBytes(8 * program.length).buffer);
  for (const [at, { code, value, skippedIfFalse }] of program.entries()) {
    bytes.writeUInt16LE(code, 8 * at);
    bytes[8 * at + 3] = skippedIfFalse;
    bytes.writeInt32LE(value, 8 * at + 4);
  }
  return bytes;
}
