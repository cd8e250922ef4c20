import { NFPROTO_INET } from '../constants.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import { NETLINK_NETFILTER, NLM_F_DUMP, SUBSYSTEM_NFTABLES } from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { answersOf } from '../socket/nfnetlink.ts';
import type { Attributes } from './nft-expressions.ts';
import { Message, writeRequest } from './nft-transaction.ts';

/** After the netlink header, the nfgenmsg and the header of NFTA_GEN_ID. */
const GENERATION_OFFSET = 24;

/** Checks that nobody has changed the rules of a table. It reads them only after a change of any ruleset. */
export class TableCheck {
  readonly #table: string;
  readonly #families: readonly number[];
  readonly #socket: NetlinkSocket;
  readonly #writer = new MessageWriter(0);
  /** The ruleset's generation when the table last had all its rules, and their stamp. */
  #complete: { readonly generation: number; readonly stamp: Buffer } | null = null;

  constructor(table: string, families: readonly number[], namespace?: string) {
    this.#table = table;
    this.#families = families;
    this.#socket = new NetlinkSocket({ protocol: NETLINK_NETFILTER, namespace });
  }

  /** Whether the tables have so many rules, each with the stamp in its user data. */
  has(rules: number, stamp: Buffer): boolean {
    const generation = this.#generation();
    if (generation === this.#complete?.generation && stamp.equals(this.#complete.stamp))
      return true;
    let count = 0;
    let isStamped = true;
    for (const family of this.#families) {
      for (const answer of this.#ask(Message.getRules, [this.#table], NLM_F_DUMP, family)) {
        if (!isOfType(answer, Message.newRule)) continue;
        count += 1;
        isStamped &&= answer.includes(stamp);
      }
    }
    // A change during the dump spoils the count. The next call counts again.
    if (generation !== this.#generation()) return true;
    const isComplete = isStamped && count === rules;
    if (isComplete && generation !== null) this.#complete = { generation, stamp };
    return isComplete;
  }

  close(): void {
    this.#socket.close();
  }

  #generation(): number | null {
    let generation: number | null = null;
    for (const answer of this.#ask(Message.getGeneration, [], 0, NFPROTO_INET)) {
      if (isOfType(answer, Message.newGeneration))
        generation = answer.readUInt32BE(GENERATION_OFFSET);
    }
    return generation;
  }

  #ask(message: number, attributes: Attributes, flags: number, family: number): Iterable<Buffer> {
    this.#writer.clear();
    writeRequest(this.#writer, message, attributes, flags, family);
    this.#socket.send(this.#writer.bytes, this.#writer.length);
    return answersOf(this.#socket);
  }
}

function isOfType(answer: Buffer, message: number): boolean {
  return answer.readUInt16LE(4) === ((SUBSYSTEM_NFTABLES << 8) | message);
}
