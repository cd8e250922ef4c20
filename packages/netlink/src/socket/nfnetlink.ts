import type { MessageWriter } from './message-writer.ts';
import { MESSAGE_HEADER_BYTES, NLMSG_ERROR } from './netlink-protocol.ts';
import type { NetlinkSocket } from './netlink-socket.ts';

const sharedPage = Buffer.alloc(8192);

/** The nfgenmsg that follows the header of every netfilter message. */
export function writeFamilyHeader(writer: MessageWriter, family: number, resource: number): void {
  for (const byte of [family, 0, resource >> 8, resource & 0xff]) writer.u8(byte);
}

/** Reads all answers that have arrived; a dump goes on while it is read. Each is valid until the next one is taken. */
export function* answersOf(socket: NetlinkSocket, page: Buffer = sharedPage): Generator<Buffer> {
  for (let length = socket.receive(page, false); length > 0; length = socket.receive(page, false)) {
    yield* messagesOf(page, length);
  }
}

/** The messages in the first `length` bytes. */
export function* messagesOf(page: Buffer, length: number): Generator<Buffer> {
  for (let at = 0; at + MESSAGE_HEADER_BYTES <= length; ) {
    const bytes = Math.max(MESSAGE_HEADER_BYTES, page.readUInt32LE(at));
    yield page.subarray(at, at + bytes);
    at += (bytes + 3) & ~3;
  }
}

/** Reads all answers that have arrived. @returns the errno of the first refusal, or 0 */
export function firstRefusal(socket: NetlinkSocket): number {
  let errno = 0;
  while (socket.receive(sharedPage, false) > 0) {
    if (sharedPage.readUInt16LE(4) === NLMSG_ERROR)
      errno ||= -sharedPage.readInt32LE(MESSAGE_HEADER_BYTES);
  }
  return errno || 0;
}
