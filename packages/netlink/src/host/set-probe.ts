import { crc32 } from 'node:zlib';
import { NFT_FAMILIES } from '../constants.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_NETFILTER,
  NFGEN_HEADER_BYTES,
  NLM_F_DUMP,
  NLM_F_REQUEST,
  NLMSG_DONE,
  SUBSYSTEM_NFTABLES,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { answersOf, writeFamilyHeader } from '../socket/nfnetlink.ts';
import { attribute, attributes } from './nftables-reader.ts';

// linux/netfilter/nf_tables.h and ipset/ip_set.h. `keys` are the attributes of an element that packets and time do not change.
const NFT = {
  dump: (SUBSYSTEM_NFTABLES << 8) | 13,
  table: 1,
  set: 2,
  list: 3,
  element: 1,
  keys: [1, 2],
};
const IPSET = {
  dump: (6 << 8) | 7,
  set: 2,
  list: 8,
  element: 7,
  keys: [1, 3, 4, 7, 8, 10, 17, 18, 20, 21, 23],
};
const IPSET_PROTOCOL = { attribute: 1, version: 6 } as const;
const IPSET_HEADER = { flags: 0x4006, only: 4, data: 7, elements: 24 } as const;

/** Yields after each message of a dump, and must be run to its end. */
export type SetChecksum = Generator<void, number>;

/** Checksums of the elements of sets, for the changes that cause no event. A missing set counts as empty. One dump runs at a time. */
export class SetProbe {
  readonly #socket = new NetlinkSocket({ protocol: NETLINK_NETFILTER });
  readonly #writer = new MessageWriter(1024);
  readonly #page = Buffer.alloc(32 * 1024);

  nftables(family: string, table: string, set: string): SetChecksum {
    const writer = this.#begin(NFT.dump, NFT_FAMILIES[family] ?? 0);
    writer.attributeText(NFT.table, table);
    writer.attributeText(NFT.set, set);
    return this.#sum((body) => elementSum(body, NFT));
  }

  /** @param set null for all sets @param countsOnly for large sets: the checksum is the number of elements */
  ipset(set: string | null, countsOnly: boolean): SetChecksum {
    const writer = this.#begin(IPSET.dump, 0);
    writer.attributeU8(IPSET_PROTOCOL.attribute, IPSET_PROTOCOL.version);
    if (set !== null) writer.attributeText(IPSET.set, set);
    if (!countsOnly) return this.#sum((body) => elementSum(body, IPSET));
    const { flags, only, data, elements } = IPSET_HEADER;
    writer.attributeU32(flags, only);
    return this.#sum((body) => attribute(attribute(body, data), elements)?.readUInt32BE() ?? 0);
  }

  close(): void {
    this.#socket.close();
  }

  #begin(type: number, family: number): MessageWriter {
    this.#writer.clear();
    this.#writer.begin(type, NLM_F_REQUEST | NLM_F_DUMP, 1);
    writeFamilyHeader(this.#writer, family, 0);
    return this.#writer;
  }

  *#sum(sumOf: (body: Buffer) => number): SetChecksum {
    this.#writer.end();
    this.#socket.send(this.#writer.bytes, this.#writer.length);
    let sum = 0;
    for (const message of answersOf(this.#socket, this.#page)) {
      if (message.readUInt16LE(4) <= NLMSG_DONE) continue;
      sum += sumOf(message.subarray(MESSAGE_HEADER_BYTES + NFGEN_HEADER_BYTES));
      yield;
    }
    return sum;
  }
}

function elementSum(body: Buffer, { list, element, keys }: typeof IPSET): number {
  let sum = 0;
  for (const it of attributes(attribute(body, list), element)) {
    sum += keys.reduce((crc, key) => {
      const value = attribute(it, key);
      return value?.length ? crc32(value, crc) : crc;
    }, 0);
  }
  return sum;
}
