import { AF_PACKET } from '../constants.ts';
import { macText } from './ip-address.ts';
import { checked, libc, nativeBytes } from './libc.ts';

// linux/socket.h and if_packet.h.
const SOCK_RAW = 3;
const SOCK_CLOEXEC = 0o2000000;
const MSG_DONTWAIT = 0x40;
const SOCKADDR_LL_BYTES = 20;
const HEADER_BYTES = 14;
const FRAME_BYTES_MAX = 512;
/** In one call, so that a flood cannot keep the thread busy. */
const FRAMES_MAX = 1_000;

/** Sends and receives small Ethernet frames of one type on one interface. It never waits. */
export class FrameSocket {
  readonly #fd: number;
  readonly #etherType: number;
  readonly #frame = Buffer.from(nativeBytes(FRAME_BYTES_MAX).buffer);

  /** @throws {NetlinkError} EPERM without CAP_NET_RAW. */
  constructor(interfaceIndex: number, etherType: number) {
    this.#etherType = etherType;
    this.#fd = checked('socket', libc.socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0));
    const address = Buffer.from(nativeBytes(SOCKADDR_LL_BYTES).buffer);
    address.writeUInt16LE(AF_PACKET, 0);
    address.writeUInt16BE(etherType, 2);
    address.writeUInt32LE(interfaceIndex, 4);
    try {
      checked('bind', libc.bind(this.#fd, address, address.length));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** A frame that the interface cannot take is lost. */
  send(from: string, to: string, payload: Uint8Array): void {
    const frame = this.#frame;
    frame.write((to + from).replaceAll(':', ''), 'hex');
    frame.writeUInt16BE(this.#etherType, 12);
    frame.set(payload, HEADER_BYTES);
    libc.send(this.#fd, frame, HEADER_BYTES + payload.length, MSG_DONTWAIT);
  }

  /** Each payload is valid during its call. */
  receive(onFrame: (from: string, payload: Buffer) => void): void {
    const frame = this.#frame;
    for (let count = 0; count < FRAMES_MAX; count += 1) {
      const length = libc.recv(this.#fd, frame, frame.length, MSG_DONTWAIT);
      if (length < HEADER_BYTES) return;
      onFrame(macText(frame.subarray(6, 12)), frame.subarray(HEADER_BYTES, length));
    }
  }

  close(): void {
    libc.close(this.#fd);
  }
}
