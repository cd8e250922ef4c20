import { FlowCodecError } from '@raftwall/flow-table';
import type { RecordWriter } from './record-list.ts';

/** The numbers in this file are part of the protocol between members. */
export const MessageKind = {
  /**
   * Pending records: connections of which the sender knows more than the log does. In the `RecordWriter` list, each has its generation as
   * the tag and its revision as the value. The generation orders the connections of one tuple, and the revision orders the changes of a
   * mark or of labels. If the log has the connection, the tag is the negated generation, or 0.
   */
  state: 1,
  /** The tuples of held packets. The receiver answers with the entries that its kernel has under those tuples. */
  ask: 2,
  /** One `WriteResult` for each record of a `state`, or the entries that an `ask` has found. */
  answer: 3,
} as const;

export const MessageFlag = {
  /**
   * The sender holds the first replies of these flows. If an unreplied flow has the same NAT port on the receiver, the sent flow replaces
   * it.
   */
  claim: 1,
  /** The sender's kernel has every committed flow that has not ended. */
  inSync: 2,
  /** A held reply or a standby waits for the commit of records that were sent before. */
  urgent: 8,
} as const;

export const WriteResult = {
  /** The flow was not written, but a later attempt may succeed. */
  later: 0,
  /** The kernel has the flow. */
  taken: 1,
  /** The kernel has the flow, but an unreplied flow had its NAT port and was deleted. The server may answer both. */
  clashed: 2,
  /** The connection is already in a later state, or is gone. */
  obsolete: 3,
  /** Another open flow has the flow's original tuple, or its reply tuple. */
  originalInUse: 4,
  replyInUse: 5,
  /**
   * Only for the writes of committed flows, and never sent to a peer. `full`: the kernel has no capacity. `incomplete`: the flow lacks its
   * sequence offsets.
   */
  full: 6,
  incomplete: 7,
  /** An operator or a program has deleted the connection on the MASTER. */
  revoked: 8,
} as const;

/** The most records in a message, and in a batch for the kernel, where each record takes up to three netlink messages. */
export const recordsMax = 80;
/** The interval at which a record is repeated until the active node has it. */
export const repeatMs = 100;

export interface Header {
  readonly kind: number;
  readonly flags: number;
  /** 0 if no answer is wanted. */
  readonly id: number;
  readonly from: string;
  /** `clock`: the time of the sender's `GenerationClock`. `index`: the last log entry that the sender has merged into its records. */
  readonly clock: number;
  readonly index: number;
}

export interface DataMessage extends Header {
  readonly body: Uint8Array;
}

/** Marks a message of the data thread. Other direct messages between members begin with 1, or with a msgpack array. */
const firstByte = 2;
const fixedBytes = 24;

export function isDataMessage(bytes: Uint8Array): boolean {
  return bytes[0] === firstByte;
}

/** If `body` is a `RecordWriter`, it is empty afterwards. */
export function encodeDataMessage(header: Header, body: RecordWriter | Uint8Array): Uint8Array {
  const nameBytes = Buffer.byteLength(header.from);
  const start = fixedBytes + nameBytes;
  const bytes = 'take' in body ? body.take(start) : Buffer.allocUnsafe(start + body.length);
  if (!('take' in body)) bytes.set(body, start);
  bytes[0] = firstByte;
  bytes[1] = header.kind;
  bytes[2] = header.flags;
  bytes[3] = nameBytes;
  bytes.writeUInt32LE(header.id, 4);
  bytes.writeDoubleLE(header.clock, 8);
  bytes.writeDoubleLE(header.index, 16);
  bytes.write(header.from, fixedBytes);
  return bytes;
}

/** @throws {FlowCodecError} */
export function decodeDataMessage({ buffer, byteOffset, length }: Uint8Array): DataMessage {
  const bytes = Buffer.from(buffer, byteOffset, length);
  const start = fixedBytes + (bytes[3] ?? 0);
  if (length < start) throw new FlowCodecError(length, 'message is truncated');
  const clock = bytes.readDoubleLE(8);
  if (!Number.isSafeInteger(clock)) throw new FlowCodecError(8, 'clock is not a whole number');
  return {
    kind: bytes[1]!,
    flags: bytes[2]!,
    id: bytes.readUInt32LE(4),
    from: bytes.toString('utf8', fixedBytes, start),
    clock,
    index: bytes.readDoubleLE(16),
    body: new Uint8Array(buffer, byteOffset + start, length - start),
  };
}
