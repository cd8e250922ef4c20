import { constants } from 'node:os';
import { NetlinkError } from '../errors.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_NETFILTER,
  NFGEN_HEADER_BYTES,
  NLA_TYPE_MASK,
  NLM_F_REQUEST,
  NLMSG_DONE,
  NLMSG_ERROR,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { answersOf, writeFamilyHeader } from '../socket/nfnetlink.ts';

const bufferBytes = 4 * 1024 * 1024;
/** Requests are written and sent without a pause, so the sockets of a thread share it. It fits the largest batch. */
let sharedWriter: MessageWriter | undefined;

/** The attributes of one message, and the times between which the kernel wrote it. */
export interface Answer {
  readonly body: Buffer;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Requests about sets, and their answers. */
export class SetSocket {
  readonly #socket = new NetlinkSocket({
    protocol: NETLINK_NETFILTER,
    sendBufferBytes: bufferBytes,
    receiveBufferBytes: bufferBytes,
  });
  readonly #page = Buffer.alloc(32 * 1024);
  readonly #writer: MessageWriter;

  constructor() {
    sharedWriter ??= new MessageWriter(bufferBytes);
    this.#writer = sharedWriter;
  }

  get portId(): number {
    return this.#socket.portId;
  }

  /** Adds a message to the next request. */
  add(
    {
      type,
      flags = 0,
      sequence = 0,
      family = 0,
      resource = 0,
    }: { type: number; flags?: number; sequence?: number; family?: number; resource?: number },
    fill?: (writer: MessageWriter) => void,
  ): void {
    this.#writer.begin(type, NLM_F_REQUEST | flags, sequence);
    writeFamilyHeader(this.#writer, family, resource);
    fill?.(this.#writer);
    this.#writer.end();
  }

  /** Sends the request. @returns the errno of each refused message, by its sequence */
  refusals(): Map<number, number> {
    const errnos = new Map<number, number>();
    this.#send();
    for (const message of answersOf(this.#socket, this.#page)) {
      if (errnoOf(message) !== 0) errnos.set(message.readUInt32LE(8), errnoOf(message));
    }
    return errnos;
  }

  /** Sends the request. A missing set has no answers. Each is valid until the next one is taken. */
  *answers(): Generator<Answer> {
    // The kernel writes the next page of a dump while this one is received.
    let fromMs = performance.now();
    let nextFromMs = fromMs;
    this.#send();
    for (const message of answersOf(this.#socket, this.#page)) {
      const errno = errnoOf(message);
      if (errno !== 0 && errno !== constants.errno.ENOENT)
        throw new NetlinkError('read a set', errno);
      const body = message.subarray(MESSAGE_HEADER_BYTES + NFGEN_HEADER_BYTES);
      if (message.readUInt16LE(4) > NLMSG_DONE) yield { body, fromMs, untilMs: performance.now() };
      [fromMs, nextFromMs] = [nextFromMs, performance.now()];
    }
  }

  /** The same without pauses. */
  allAnswers(): Answer[] {
    return Array.from(this.answers(), (it) => ({ ...it, body: Buffer.from(it.body) }));
  }

  close(): void {
    this.#socket.close();
  }

  #send(): void {
    const { bytes, length } = this.#writer;
    this.#writer.clear();
    this.#socket.send(bytes, length);
  }
}

function errnoOf(message: Buffer): number {
  const type = message.readUInt16LE(4);
  return type === NLMSG_ERROR || type === NLMSG_DONE
    ? 0 - message.readInt32LE(MESSAGE_HEADER_BYTES)
    : 0;
}

/** Visits the attributes in a range without copying. `start` and `end` are those of the value. */
export function forEachAttribute(
  bytes: Buffer,
  from: number,
  to: number,
  visit: (type: number, start: number, end: number) => void,
): void {
  for (let at = from; at + 4 <= to; ) {
    const length = bytes.readUInt16LE(at);
    if (length < 4 || at + length > to) return;
    visit(bytes.readUInt16LE(at + 2) & NLA_TYPE_MASK, at + 4, at + length);
    at += (length + 3) & ~3;
  }
}

/** The attribute with that value, with its header and padding. */
export function rawAttribute(bytes: Buffer, start: number, end: number): string {
  return bytes.toString('latin1', start - 4, start + ((end - start + 3) & ~3));
}

export function writeRaw(writer: MessageWriter, attributes: string): void {
  for (let at = 0; at < attributes.length; at += 1) writer.u8(attributes.charCodeAt(at));
}
