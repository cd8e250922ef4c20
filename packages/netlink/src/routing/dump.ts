import { nativeBytes, receiveInBackground, sendInBackground } from '../socket/libc.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_ROUTE,
  NLM_F_DUMP,
  NLM_F_REQUEST,
  NLMSG_DONE,
  NLMSG_ERROR,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { messagesOf } from '../socket/nfnetlink.ts';

const PAGE_BYTES = 32 * 1024;
/** Stale neighbors are skipped, and there may be very many. */
const pagesMax = 64;

export interface DumpRequest<Entry> {
  readonly type: number;
  /** It starts with the family, or with 0 for all. The kernel filters by its other fields. */
  readonly header: readonly number[];
  /** null skips the message. */
  readonly decode: (message: Buffer) => Entry | null;
  readonly entriesMax: number;
}

export interface Dump<Entry> {
  readonly entries: Entry[];
  /** The kernel has marked the end. */
  readonly isWhole: boolean;
}

/**
 * Reads on threads of the pool, because a dump may wait for the lock that a driver holds while it resets a link. A kernel without IPv6 or
 * without ip rules refuses, which gives an empty list.
 *
 * @throws {NetlinkError}
 */
export async function dump<Entry>(request: DumpRequest<Entry>): Promise<Dump<Entry>> {
  const { type, header, decode, entriesMax } = request;
  const writer = new MessageWriter(0);
  writer.begin(type, NLM_F_REQUEST | NLM_F_DUMP, 0);
  for (const byte of header) writer.u8(byte);
  writer.end();
  const entries: Entry[] = [];
  const page = Buffer.from(nativeBytes(PAGE_BYTES).buffer);
  // Only closing its socket ends a dump early.
  const socket = new NetlinkSocket({
    protocol: NETLINK_ROUTE,
    receiveTimeoutMs: 1_000,
    filtersDumps: true,
  });
  try {
    await sendInBackground(socket.fd, writer.bytes, writer.length);
    for (let pages = 0; pages < pagesMax && entries.length < entriesMax; pages += 1) {
      for (const message of messagesOf(page, await receiveInBackground(socket.fd, page))) {
        if ([NLMSG_DONE, NLMSG_ERROR].includes(message.readUInt16LE(4)))
          return { entries, isWhole: true };
        const isWanted = header[0] === 0 || message[MESSAGE_HEADER_BYTES] === header[0];
        const entry = isWanted ? decode(message) : null;
        if (entry !== null) entries.push(entry);
      }
    }
    return { entries: entries.slice(0, entriesMax), isWhole: false };
  } finally {
    socket.close();
  }
}
