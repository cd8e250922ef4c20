import { constants } from 'node:os';
import { NFPROTO_INET } from '../constants.ts';
import { NetlinkError } from '../errors.ts';
import { sendInBackground } from '../socket/libc.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  NETLINK_NETFILTER,
  NLM_F_REQUEST,
  SUBSYSTEM_NFTABLES,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { firstRefusal, writeFamilyHeader } from '../socket/nfnetlink.ts';
import { type Attributes, writeAttributes } from './nft-expressions.ts';

// linux/netfilter/nfnetlink.h and nf_tables.h.
export const Batch = { begin: 16, end: 17 } as const;
export const Message = {
  newTable: 0,
  getTable: 1,
  deleteTable: 2,
  newChain: 3,
  newRule: 6,
  getRules: 7,
  deleteRules: 8,
  newSet: 9,
  getSet: 10,
  newElements: 12,
  getElements: 13,
  deleteElements: 14,
  newGeneration: 15,
  getGeneration: 16,
} as const;

/** Writes a request. More attributes may follow; `end` the message again after them. */
export function writeRequest(
  writer: MessageWriter,
  message: number,
  attributes: Attributes,
  flags: number,
  family: number = NFPROTO_INET,
): void {
  writer.begin((SUBSYSTEM_NFTABLES << 8) | message, NLM_F_REQUEST | flags, 0);
  writeFamilyHeader(writer, family, 0);
  writeAttributes(writer, attributes);
  writer.end();
}

/** A transaction waits while another program loads its ruleset, which can take seconds. @returns the errno */
export async function transact(
  socket: NetlinkSocket,
  writer: MessageWriter,
  write: () => void,
): Promise<number> {
  const mark = (type: number): void => {
    writer.begin(type, NLM_F_REQUEST, 0);
    writeFamilyHeader(writer, 0, SUBSYSTEM_NFTABLES);
    writer.end();
  };
  writer.clear();
  mark(Batch.begin);
  write();
  mark(Batch.end);
  await sendInBackground(socket.fd, writer.bytes, writer.length);
  return firstRefusal(socket);
}

/** Deletes an nftables table. @returns whether it existed @throws {NetlinkError} If the kernel refuses. */
export async function deleteTable(name: string, family: number = NFPROTO_INET): Promise<boolean> {
  const socket = new NetlinkSocket({ protocol: NETLINK_NETFILTER });
  const writer = new MessageWriter();
  const write = (): void => writeRequest(writer, Message.deleteTable, [name], 0, family);
  const errno = await transact(socket, writer, write).finally(() => socket.close());
  // EOPNOTSUPP: the kernel has no nftables.
  if (errno === constants.errno.ENOENT || errno === constants.errno.EOPNOTSUPP) return false;
  if (errno !== 0) throw new NetlinkError(`delete the nftables table ${name}`, errno);
  return true;
}
