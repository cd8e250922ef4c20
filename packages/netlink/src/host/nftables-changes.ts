import { OWN_TABLES } from '../constants.ts';
import { NetlinkError } from '../errors.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_NETFILTER,
  NFGEN_HEADER_BYTES,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { answersOf } from '../socket/nfnetlink.ts';
import { textAttribute } from './nftables-reader.ts';

// linux/netfilter/nfnetlink.h and nf_tables.h. Every kind of object has its table in the first attribute.
export const NFNLGRP_NFTABLES = 7;
const NFT_MSG_NEWSET = 9;
const NFT_MSG_NEWGEN = 15;
export const ELEMENT_MESSAGES: readonly number[] = [12, 14, 30];
const [TABLE, SET] = [1, 2];

export interface NftablesChange {
  /** Anything but the elements of a set. */
  readonly hasRules: boolean;
  /** `TABLE SET` of the sets that a program has changed; null if events were lost. */
  readonly sets: ReadonlySet<string> | null;
}

/** The transactions of nftables and iptables-nft, apart from those in raftwalld's tables. The socket's default buffer limits the backlog. */
export class NftablesChanges {
  readonly #socket = new NetlinkSocket({ protocol: NETLINK_NETFILTER, groups: [NFNLGRP_NFTABLES] });

  /** The changes since the last call. It does not wait. */
  take(): NftablesChange {
    const change = this.#read();
    // The kernel reports an overrun once, and drops events until the buffer is empty.
    if (change.sets === null) this.#read();
    return change;
  }

  close(): void {
    this.#socket.close();
  }

  #read(): NftablesChange {
    const sets = new Set<string>();
    let hasRules = false;
    try {
      for (const message of answersOf(this.#socket)) {
        const type = message.readUInt8(4);
        const body = message.subarray(MESSAGE_HEADER_BYTES + NFGEN_HEADER_BYTES);
        const table = textAttribute(body, TABLE);
        if (type === NFT_MSG_NEWGEN || OWN_TABLES.some((own) => own === table)) continue;
        const isElement = ELEMENT_MESSAGES.includes(type);
        if (isElement || type === NFT_MSG_NEWSET) sets.add(`${table} ${textAttribute(body, SET)}`);
        hasRules ||= !isElement;
      }
      return { hasRules, sets };
    } catch (error) {
      if (!(error instanceof NetlinkError)) throw error;
      return { hasRules: true, sets: null };
    }
  }
}
