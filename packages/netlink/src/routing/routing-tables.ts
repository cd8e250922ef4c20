import { AF_INET, AF_INET6 } from '../constants.ts';
import { RTM_GETROUTE } from '../host/route-message.ts';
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
import {
  addressAt,
  bodyOffsets,
  decodeRoute,
  FAMILY_HEADER_BYTES,
  integerAt,
  type KernelRoute,
} from './kernel-route.ts';

// linux/rtnetlink.h, fib_rules.h and neighbour.h.
const RTM_GETNEIGH = 30;
const RTM_GETRULE = 34;
const RTPROT_KERNEL = 2;
const RuleAttribute = {
  to: 1,
  from: 2,
  mark: 10,
  table: 15,
  markMask: 16,
  protocol: 21,
  sourcePorts: 23,
  destinationPorts: 24,
} as const;
const NDA_DST = 1;
const NUD_REACHABLE = 0x02;
const NUD_DELAY = 0x08;
const PAGE_BYTES = 32 * 1024;
/** Of one dump. Blackhole routes and stale neighbors are skipped, and there may be very many. */
const pagesMax = 64;

/** In each family. A full BGP table is never read. */
const entriesMax = { routes: 2_048, rules: 256, neighbors: 4_096 } as const;

interface KernelRule {
  readonly networks: readonly string[];
  readonly portRanges: readonly (readonly [number, number])[];
  readonly mark: number;
  readonly markMask: number;
  readonly table: number;
  readonly protocol: number;
}

interface KernelNeighbor {
  readonly interfaceIndex: number;
  readonly address: string;
}

interface RoutingTables {
  readonly routes: KernelRoute[];
  /** The kernel has more routes. */
  isPartial: boolean;
  /** Without the kernel's own. */
  readonly rules: KernelRule[];
  /** Those that are in use. */
  readonly neighbors: KernelNeighbor[];
}

/** Reads on threads of the pool, because a dump may wait for the lock that a driver holds while it resets a link. @throws {NetlinkError} */
export async function readRoutingTables(): Promise<RoutingTables> {
  const tables: RoutingTables = { routes: [], isPartial: false, rules: [], neighbors: [] };
  const page = Buffer.from(nativeBytes(PAGE_BYTES).buffer);
  for (const family of [AF_INET, AF_INET6]) {
    const routes = await dump({ type: RTM_GETROUTE, family, page }, decodeRoute, entriesMax.routes);
    tables.routes.push(...routes);
    tables.isPartial ||= routes.length >= entriesMax.routes;
    tables.rules.push(
      ...(await dump({ type: RTM_GETRULE, family, page }, decodeRule, entriesMax.rules)),
    );
    tables.neighbors.push(
      ...(await dump({ type: RTM_GETNEIGH, family, page }, decodeNeighbor, entriesMax.neighbors)),
    );
  }
  return tables;
}

/** A kernel without IPv6 or without ip rules refuses, which gives an empty list. */
async function dump<Entry>(
  { type, family, page }: { readonly type: number; readonly family: number; readonly page: Buffer },
  decode: (message: Buffer) => Entry | null,
  max: number,
): Promise<Entry[]> {
  const writer = new MessageWriter(0);
  writer.begin(type, NLM_F_REQUEST | NLM_F_DUMP, 0);
  for (let at = 0; at < FAMILY_HEADER_BYTES; at += 1) writer.u8(at === 0 ? family : 0);
  writer.end();
  const entries: Entry[] = [];
  // Only closing its socket ends a dump early.
  const socket = new NetlinkSocket({ protocol: NETLINK_ROUTE, receiveTimeoutMs: 1_000 });
  try {
    await sendInBackground(socket.fd, writer.bytes, writer.length);
    for (let pages = 0; pages < pagesMax && entries.length < max; pages += 1) {
      for (const message of messagesOf(page, await receiveInBackground(socket.fd, page))) {
        if ([NLMSG_DONE, NLMSG_ERROR].includes(message.readUInt16LE(4))) return entries;
        const entry = message[MESSAGE_HEADER_BYTES] === family ? decode(message) : null;
        if (entry !== null) entries.push(entry);
      }
    }
    return entries.slice(0, max);
  } finally {
    socket.close();
  }
}

function decodeRule(message: Buffer): KernelRule | null {
  const [family = 0, toBits, fromBits] = message.subarray(MESSAGE_HEADER_BYTES);
  const offsets = bodyOffsets(message);
  const protocol = message[offsets[RuleAttribute.protocol] ?? -1] ?? 0;
  if (protocol === RTPROT_KERNEL) return null;
  const networkOf = (type: number, bits = 0): string[] =>
    bits === 0 ? [] : [`${addressAt(message, family, offsets[type])}/${bits}`];
  return {
    networks: [...networkOf(RuleAttribute.from, fromBits), ...networkOf(RuleAttribute.to, toBits)],
    portRanges: [offsets[RuleAttribute.sourcePorts], offsets[RuleAttribute.destinationPorts]]
      .filter((at) => at !== undefined)
      .map((at) => [message.readUInt16LE(at), message.readUInt16LE(at + 2)]),
    mark: integerAt(message, offsets[RuleAttribute.mark]),
    markMask: integerAt(message, offsets[RuleAttribute.markMask]),
    table: integerAt(message, offsets[RuleAttribute.table]),
    protocol,
  };
}

function decodeNeighbor(message: Buffer): KernelNeighbor | null {
  const state = message.readUInt16LE(MESSAGE_HEADER_BYTES + 8);
  if ((state & (NUD_REACHABLE | NUD_DELAY)) === 0) return null;
  return {
    interfaceIndex: message.readUInt32LE(MESSAGE_HEADER_BYTES + 4),
    address: addressAt(message, message[MESSAGE_HEADER_BYTES]!, bodyOffsets(message)[NDA_DST]),
  };
}
