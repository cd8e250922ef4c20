import { AF_PACKET } from '../constants.ts';
import { checked, closeInBackground, libc, nativeBytes } from '../socket/libc.ts';
import {
  attachFilter,
  MSG_DONTWAIT,
  setReceiveBuffer,
  setSendBuffer,
} from '../socket/netlink-socket.ts';

// linux/socket.h, if_packet.h and filter.h.
const SOCK_DGRAM = 2;
const SOCK_CLOEXEC = 0o2000000;
const SOCKADDR_LL_BYTES = 20;
const MAC_AT = 12;
const MAC_BYTES = 6;
const PACKET_HOST = 0;
const SKF_AD_PKTTYPE = -0x1000 + 4;
const Bpf = { loadByte: 0x30, jumpIfEqual: 0x15, return: 0x06 } as const;

/** The bytes that a packet has. Offsets count from the end of the Ethernet header. */
export type Pattern = readonly (readonly [offset: number, value: number])[];

/** The frame is addressed to this machine's MAC address. */
export const toThisHost: Pattern[number] = [SKF_AD_PKTTYPE, PACKET_HOST];

export interface PacketSocketOptions {
  readonly etherType: number;
  /** 0 for all interfaces. */
  readonly interfaceIndex: number;
  /** It receives the packets that match one of them. A packet that is too short for one is dropped, so the shortest comes first. */
  readonly patterns: readonly Pattern[];
  /** A longer packet is cut off. Default: 128. */
  readonly packetBytesMax?: number;
  readonly bufferBytes: number;
  /** In one call of `receive`, so that a flood cannot keep the thread busy. */
  readonly packetsMax: number;
}

/** Both buffers are valid only during the call. */
type PacketListener = (packet: Buffer, length: number, interfaceIndex: number, mac: Buffer) => void;

/** Sends and receives the frames of one protocol, beside the kernel's own stack. It never waits. */
export class PacketSocket {
  readonly #fd: number;
  readonly #packetsMax: number;
  readonly #packet: Buffer;
  readonly #to = Buffer.from(nativeBytes(SOCKADDR_LL_BYTES).buffer);
  readonly #from = Buffer.from(nativeBytes(SOCKADDR_LL_BYTES).buffer);
  readonly #fromMac = this.#from.subarray(MAC_AT, MAC_AT + MAC_BYTES);
  readonly #fromLength = nativeBytes(4);

  /** @throws {NetlinkError} EPERM without CAP_NET_RAW. */
  constructor(options: PacketSocketOptions) {
    this.#packet = Buffer.from(nativeBytes(options.packetBytesMax ?? 128).buffer);
    this.#packetsMax = options.packetsMax;
    this.#to.writeUInt16LE(AF_PACKET, 0);
    this.#to.writeUInt16BE(options.etherType, 2);
    this.#to.writeUInt32LE(options.interfaceIndex, 4);
    this.#to[MAC_AT - 1] = MAC_BYTES;
    this.#fd = checked('socket', libc.socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    try {
      attachFilter(this.#fd, filterOf(options.patterns, this.#packet.length));
      setReceiveBuffer(this.#fd, options.bufferBytes);
      setSendBuffer(this.#fd, options.bufferBytes);
      checked('bind', libc.bind(this.#fd, this.#to, this.#to.length));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** A packet that the interface cannot take is lost. @param write fills the packet, and returns its length */
  send(interfaceIndex: number, mac: Uint8Array, write: (packet: Buffer) => number): void {
    const length = write(this.#packet);
    this.#to.writeUInt32LE(interfaceIndex, 4);
    this.#to.set(mac, MAC_AT);
    libc.sendto(this.#fd, this.#packet, length, MSG_DONTWAIT, this.#to, this.#to.length);
  }

  receive(onPacket: PacketListener): void {
    const [packet, from, fromLength] = [this.#packet, this.#from, this.#fromLength];
    for (let count = 0; count < this.#packetsMax; count += 1) {
      fromLength[0] = SOCKADDR_LL_BYTES;
      const length = libc.recvfrom(this.#fd, packet, packet.length, MSG_DONTWAIT, from, fromLength);
      if (length < 0) return;
      onPacket(packet, length, from.readUInt32LE(4), this.#fromMac);
    }
  }

  /** The kernel takes tens of milliseconds for that, so it is done on another thread. */
  close(): void {
    closeInBackground(this.#fd);
  }
}

function filterOf(patterns: readonly Pattern[], bytesMax: number): Uint8Array {
  const program = [
    ...patterns.flatMap((tests) => [
      ...tests.flatMap(([offset, value], at) => [
        { code: Bpf.loadByte, value: offset, skippedIfFalse: 0 },
        { code: Bpf.jumpIfEqual, value, skippedIfFalse: 2 * (tests.length - at) - 1 },
      ]),
      { code: Bpf.return, value: bytesMax, skippedIfFalse: 0 },
    ]),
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
