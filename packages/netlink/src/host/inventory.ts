import { AF_INET, AF_INET6, NFT_FAMILIES } from '../constants.ts';
import { NetlinkError } from '../errors.ts';
import { formatAddress } from '../socket/ip-address.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_NETFILTER,
  NETLINK_ROUTE,
  NFGEN_HEADER_BYTES,
  NLM_F_DUMP,
  NLM_F_REQUEST,
  NLMSG_DONE,
  SUBSYSTEM_NFTABLES,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { answersOf } from '../socket/nfnetlink.ts';
import { attribute, textAttribute } from './nftables-reader.ts';
import { IFLA_IFNAME, RTM_GETADDR, RTM_GETLINK } from './route-message.ts';

// linux/netlink.h, if_link.h, if_addr.h, xfrm.h and netfilter/nf_tables.h.
const LINK = { headerBytes: 16, master: 10, info: 18, kind: 1 } as const;
const ADDRESS = { headerBytes: 8, address: 1, globalScope: 0 } as const;
const NETLINK_XFRM = 6;
const XFRM = { getPolicyCounts: 0x25, headerBytes: 4, counts: 1 } as const;
const NFT_CHAIN = { get: (SUBSYSTEM_NFTABLES << 8) | 4, table: 1, name: 3, hook: 4 };
const NFT_TABLE = { get: (SUBSYSTEM_NFTABLES << 8) | 1, name: 1, flags: 2, ownerFlag: 2 };

export interface ListedLink {
  readonly index: number;
  readonly name: string;
  /** As `ip link add` takes it. Empty for hardware. */
  readonly kind: string;
  /** Of its bridge or bond; 0 without one. */
  readonly masterIndex: number;
  /** The global ones, as `ADDRESS/BITS`. */
  readonly addresses: readonly string[];
}

/** All interfaces, also those without a carrier. */
export function listLinks(): ListedLink[] {
  const addresses = globalAddresses();
  return ask(NETLINK_ROUTE, RTM_GETLINK, NLM_F_DUMP, LINK.headerBytes).map((body) => {
    const index = body.readUInt32LE(4);
    const attributes = body.subarray(LINK.headerBytes);
    return {
      index,
      name: textAttribute(attributes, IFLA_IFNAME),
      kind: textAttribute(attribute(attributes, LINK.info), LINK.kind),
      masterIndex: attribute(attributes, LINK.master)?.readUInt32LE() ?? 0,
      addresses: addresses.get(index) ?? [],
    };
  });
}

function globalAddresses(): Map<number, string[]> {
  const byIndex = new Map<number, string[]>();
  for (const body of ask(NETLINK_ROUTE, RTM_GETADDR, NLM_F_DUMP, ADDRESS.headerBytes)) {
    const [family, bits, , scope] = body;
    const bytes = attribute(body.subarray(ADDRESS.headerBytes), ADDRESS.address);
    if (family !== AF_INET && family !== AF_INET6) continue;
    if (bytes === undefined || scope !== ADDRESS.globalScope) continue;
    const index = body.readUInt32LE(4);
    if (!byIndex.has(index)) byIndex.set(index, []);
    byIndex.get(index)!.push(`${formatAddress(family, bytes)}/${bits}`);
  }
  return byIndex;
}

/** Whether the kernel has an inbound or outbound IPsec policy. */
export function hasIpsecPolicies(): boolean {
  try {
    const [body] = ask(NETLINK_XFRM, XFRM.getPolicyCounts, 0, XFRM.headerBytes);
    const counts = attribute(body?.subarray(XFRM.headerBytes), XFRM.counts);
    return counts !== undefined && counts.readUInt32LE(0) + counts.readUInt32LE(4) > 0;
  } catch (error) {
    // A kernel without IPsec refuses the socket.
    if (error instanceof NetlinkError) return false;
    throw error;
  }
}

/** The chains of nftables that have a hook. */
export function listBaseChains(): { family: string; table: string; name: string }[] {
  return ask(NETLINK_NETFILTER, NFT_CHAIN.get, NLM_F_DUMP, NFGEN_HEADER_BYTES).flatMap((body) => {
    const attributes = body.subarray(NFGEN_HEADER_BYTES);
    if (attribute(attributes, NFT_CHAIN.hook) === undefined) return [];
    return {
      family: familyOf(body),
      table: textAttribute(attributes, NFT_CHAIN.table),
      name: textAttribute(attributes, NFT_CHAIN.name),
    };
  });
}

/** The tables of nftables. Only its own program can change a table that has an owner. */
export function listTables(): { family: string; name: string; hasOwner: boolean }[] {
  return ask(NETLINK_NETFILTER, NFT_TABLE.get, NLM_F_DUMP, NFGEN_HEADER_BYTES).map((body) => {
    const attributes = body.subarray(NFGEN_HEADER_BYTES);
    const flags = attribute(attributes, NFT_TABLE.flags)?.readUInt32BE() ?? 0;
    return {
      family: familyOf(body),
      name: textAttribute(attributes, NFT_TABLE.name),
      hasOwner: (flags & NFT_TABLE.ownerFlag) !== 0,
    };
  });
}

function familyOf(body: Buffer): string {
  return Object.keys(NFT_FAMILIES).find((it) => NFT_FAMILIES[it] === body[0]) ?? '';
}

/** Sends a request whose header is all zeros. @returns the bodies of the answers; none if the kernel lacks the subsystem */
function ask(protocol: number, type: number, flags: number, headerBytes: number): Buffer[] {
  const writer = new MessageWriter(0);
  writer.begin(type, NLM_F_REQUEST | flags, 1);
  for (let at = 0; at < headerBytes; at += 1) writer.u8(0);
  writer.end();
  const socket = new NetlinkSocket({ protocol });
  try {
    socket.send(writer.bytes, writer.length);
    const bodies: Buffer[] = [];
    for (const message of answersOf(socket, Buffer.alloc(32 * 1024))) {
      if (message.readUInt16LE(4) > NLMSG_DONE)
        bodies.push(Buffer.from(message.subarray(MESSAGE_HEADER_BYTES)));
    }
    return bodies;
  } finally {
    socket.close();
  }
}
