import { constants } from 'node:os';
import { NetlinkError } from '../errors.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_NETFILTER,
  NFGEN_HEADER_BYTES,
  NLA_TYPE_MASK,
  NLM_F_DUMP,
  NLM_F_DUMP_INTR,
  NLM_F_REQUEST,
  NLMSG_DONE,
  NLMSG_ERROR,
  SUBSYSTEM_NFTABLES,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';

// linux/netfilter/nfnetlink.h and nf_tables.h.
const DUMP_MESSAGE = { tables: 1, chains: 4, rules: 7 } as const;
const NFT_MSG_GETGEN = 16;
const NFTA_GEN_ID = 1;

const RECEIVE_TIMEOUT_MS = 500;
const PAGE_BYTES = 64 * 1024;
const DUMP_ATTEMPTS_MAX = 10;

type Subject = keyof typeof DUMP_MESSAGE;

/** Tests a table, chain or rule, given the family of its table and its netlink attributes. */
export type NftablesTest = (family: number, attributes: Buffer) => boolean;

interface Message {
  readonly isDone: boolean;
  readonly isInterrupted: boolean;
  readonly body: Buffer;
}

/** Reads the tables, chains or rules of nftables, which iptables-nft uses too. */
export class NftablesReader {
  readonly #subject: Subject;
  readonly #namespace: string | undefined;
  readonly #page = Buffer.alloc(PAGE_BYTES);
  /** Kept open: closing waits while a ruleset is loaded, seconds with large sets (`nft_rcv_nl_event` of nf_tables_api.c). */
  #socket: NetlinkSocket | null = null;

  constructor(subject: Subject, namespace: string | undefined) {
    this.#subject = subject;
    this.#namespace = namespace;
  }

  /** A number that changes with every transaction. @throws {NetlinkError} */
  generation(): number {
    this.#send(NFT_MSG_GETGEN, NLM_F_REQUEST);
    const [{ body }] = this.#receive() as [Message];
    return attribute(body.subarray(NFGEN_HEADER_BYTES), NFTA_GEN_ID)?.readUInt32BE() ?? 0;
  }

  /**
   * Applies each test to one consistent ruleset: a dump that overlaps a transaction is repeated. The generator yields after each
   * page of the dump and must be run to its end.
   *
   * @returns The tests that at least one chain or rule passed.
   * @throws {NetlinkError} If the kernel refuses the dump, or EINTR if the ruleset changes during every attempt.
   */
  *search(tests: readonly NftablesTest[]): Generator<void, ReadonlySet<NftablesTest>> {
    for (let attempt = 0; attempt < DUMP_ATTEMPTS_MAX; attempt += 1) {
      // The kernel flags only a change between two pages. The generation also shows one within a page.
      const generation = this.generation();
      const passed = yield* this.#searchOnce(tests);
      if (passed !== null && this.generation() === generation) return passed;
    }
    throw this.#error(constants.errno.EINTR);
  }

  /** `search` without pauses, for a dump that is small. */
  searchNow(tests: readonly NftablesTest[]): ReadonlySet<NftablesTest> {
    const search = this.search(tests);
    let step = search.next();
    while (!step.done) step = search.next();
    return step.value;
  }

  close(): void {
    this.#socket?.close();
    this.#socket = null;
  }

  /** @returns null if the dump was interrupted. */
  *#searchOnce(tests: readonly NftablesTest[]): Generator<void, ReadonlySet<NftablesTest> | null> {
    const passed = new Set<NftablesTest>();
    let isConsistent = true;
    this.#send(DUMP_MESSAGE[this.#subject], NLM_F_REQUEST | NLM_F_DUMP);
    for (;;) {
      for (const { isDone, isInterrupted, body } of this.#receive()) {
        if (isInterrupted) isConsistent = false;
        if (isDone) return isConsistent ? passed : null;
        for (const test of tests) {
          if (passed.has(test)) continue;
          if (test(body.readUInt8(), body.subarray(NFGEN_HEADER_BYTES))) passed.add(test);
        }
      }
      yield;
    }
  }

  #send(message: number, flags: number): void {
    this.#socket ??= new NetlinkSocket({
      protocol: NETLINK_NETFILTER,
      namespace: this.#namespace,
      receiveTimeoutMs: RECEIVE_TIMEOUT_MS,
    });
    const writer = new MessageWriter(0);
    writer.begin((SUBSYSTEM_NFTABLES << 8) | message, flags, 1);
    for (let byte = 0; byte < NFGEN_HEADER_BYTES; byte += 1) writer.u8(0);
    writer.end();
    this.#socket.send(writer.bytes, writer.length);
  }

  /** The messages of one datagram, at least one. They are valid until the next call. */
  #receive(): Message[] {
    try {
      return this.#split(this.#page.subarray(0, this.#socket?.receive(this.#page) ?? 0));
    } catch (error) {
      // The rest of this dump would be taken for the next one.
      this.close();
      throw error;
    }
  }

  #split(page: Buffer): Message[] {
    const messages: Message[] = [];
    for (let at = 0; at + MESSAGE_HEADER_BYTES <= page.length; ) {
      const length = page.readUInt32LE(at);
      if (length < MESSAGE_HEADER_BYTES + NFGEN_HEADER_BYTES || at + length > page.length) {
        throw this.#error(constants.errno.EBADMSG);
      }
      const type = page.readUInt16LE(at + 4);
      const body = page.subarray(at + MESSAGE_HEADER_BYTES, at + length);
      if (type === NLMSG_ERROR) throw this.#error(-body.readInt32LE());
      const isInterrupted = (page.readUInt16LE(at + 6) & NLM_F_DUMP_INTR) !== 0;
      messages.push({ isDone: type === NLMSG_DONE, isInterrupted, body });
      at += (length + 3) & ~3;
    }
    if (messages.length === 0) throw this.#error(constants.errno.ENODATA);
    return messages;
  }

  #error(errno: number): NetlinkError {
    return new NetlinkError(`dump of the ${this.#subject}`, errno);
  }
}

/** The values of all attributes of one type. */
export function* attributes(bytes: Buffer | undefined, type: number): Generator<Buffer, undefined> {
  for (let at = 0; bytes !== undefined && at + 4 <= bytes.length; ) {
    const length = bytes.readUInt16LE(at);
    if (length < 4 || at + length > bytes.length) return;
    if ((bytes.readUInt16LE(at + 2) & NLA_TYPE_MASK) === type) {
      yield bytes.subarray(at + 4, at + length);
    }
    at += (length + 3) & ~3;
  }
}

export function attribute(bytes: Buffer | undefined, type: number): Buffer | undefined {
  return attributes(bytes, type).next().value;
}

/** The value of a string attribute; empty if there is none. */
export function textAttribute(bytes: Buffer | undefined, type: number): string {
  const value = attribute(bytes, type);
  return value?.toString('latin1', 0, value.length - 1) ?? '';
}
