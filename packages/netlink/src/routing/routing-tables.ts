import { AF_INET, AF_INET6 } from '../constants.ts';
import { RTM_GETROUTE } from '../host/route-message.ts';
import { MESSAGE_HEADER_BYTES } from '../socket/netlink-protocol.ts';
import { type Dump, type DumpRequest, dump } from './dump.ts';
import {
  addressAt,
  attributeOffsets,
  bodyOffsets,
  decodeRoute,
  endOf,
  FAMILY_HEADER_BYTES,
  integerAt,
  type KernelHop,
  type KernelRoute,
  RTN_UNICAST,
} from './kernel-route.ts';

// linux/rtnetlink.h, fib_rules.h, neighbour.h and nexthop.h.
const RTM_GETNEIGH = 30;
const RTM_GETRULE = 34;
const RTM_GETNEXTHOP = 106;
const RTPROT_KERNEL = 2;
const ROUTE_TYPE_AT = 7;
const RuleAttribute = {
  to: 1,
  from: 2,
  mark: 10,
  table: 15,
  markMask: 16,
  protocol: 21,
  ipProtocol: 22,
  sourcePorts: 23,
  destinationPorts: 24,
} as const;
const NDA_DST = 1;
const NUD_REACHABLE = 0x02;
const NUD_DELAY = 0x08;
const NextHopAttribute = { id: 1, group: 2, outInterface: 5, gateway: 6 } as const;
const NEXT_HOP_HEADER_BYTES = 8;
const GROUP_MEMBER_BYTES = 8;

/** In each family. A full BGP table is never read. */
const entriesMax = { routes: 2_048, rules: 256, neighbors: 4_096, nextHops: 4_096 } as const;

export interface KernelRule {
  /** As ADDRESS/LENGTH. The length is 0 if it matches any. */
  readonly from: string;
  readonly to: string;
  /** 0 if it matches any. */
  readonly ipProtocol: number;
  readonly portRanges: readonly (readonly [number, number])[];
  readonly mark: number;
  readonly markMask: number;
  readonly table: number;
  /** Who has added it, as in /etc/iproute2/rt_protos. */
  readonly protocol: number;
}

interface GroupMember {
  readonly id: number;
  readonly weight?: number;
}

interface KernelNeighbor {
  readonly interfaceIndex: number;
  readonly address: string;
}

/** The unicast routes of all tables. The kernel skips the others, so a long list of blackholes hides none. */
export function readRoutes(): Promise<Dump<KernelRoute>> {
  const request = { type: RTM_GETROUTE, decode: decodeRoute, entriesMax: entriesMax.routes };
  return dumpFamilies(request, RTN_UNICAST);
}

/** In their order, without the kernel's own. */
export function readRules(): Promise<Dump<KernelRule>> {
  return dumpFamilies({ type: RTM_GETRULE, decode: decodeRule, entriesMax: entriesMax.rules });
}

/** Those that are in use. */
export function readNeighbors(): Promise<Dump<KernelNeighbor>> {
  const request = { type: RTM_GETNEIGH, decode: decodeNeighbor, entriesMax: entriesMax.neighbors };
  return dumpFamilies(request);
}

/** The objects of `ip nexthop` by their ids, with the groups resolved. */
export async function readNextHops(): Promise<ReadonlyMap<number, readonly KernelHop[]>> {
  const { entries } = await dump({
    type: RTM_GETNEXTHOP,
    header: new Array<number>(NEXT_HOP_HEADER_BYTES).fill(0),
    decode: decodeNextHop,
    entriesMax: entriesMax.nextHops,
  });
  const single = new Map(entries.map(({ id, hop }) => [id, hop]));
  const hopOf = ({ id, ...share }: GroupMember): KernelHop[] => {
    const hop = single.get(id);
    return hop ? [{ ...hop, ...share }] : [];
  };
  return new Map(entries.map(({ id, members }) => [id, members.flatMap(hopOf)]));
}

async function dumpFamilies<Entry>(
  request: Omit<DumpRequest<Entry>, 'header'>,
  routeType = 0,
): Promise<Dump<Entry>> {
  const header = new Array<number>(FAMILY_HEADER_BYTES).fill(0).with(ROUTE_TYPE_AT, routeType);
  const ipv4 = await dump({ ...request, header: header.with(0, AF_INET) });
  const ipv6 = await dump({ ...request, header: header.with(0, AF_INET6) });
  return { entries: [...ipv4.entries, ...ipv6.entries], isWhole: ipv4.isWhole && ipv6.isWhole };
}

function decodeRule(message: Buffer): KernelRule | null {
  const [family = 0, toBits, fromBits] = message.subarray(MESSAGE_HEADER_BYTES);
  const offsets = bodyOffsets(message);
  const protocol = message[offsets[RuleAttribute.protocol] ?? -1] ?? 0;
  if (protocol === RTPROT_KERNEL) return null;
  return {
    from: `${addressAt(message, family, offsets[RuleAttribute.from])}/${fromBits}`,
    to: `${addressAt(message, family, offsets[RuleAttribute.to])}/${toBits}`,
    ipProtocol: message[offsets[RuleAttribute.ipProtocol] ?? -1] ?? 0,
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

/** One that is no group has itself as its only member. A group or a blackhole has no hop. */
function decodeNextHop(message: Buffer): {
  id: number;
  hop: KernelHop | null;
  members: GroupMember[];
} {
  const start = MESSAGE_HEADER_BYTES + NEXT_HOP_HEADER_BYTES;
  const offsets = attributeOffsets(message, start, message.length);
  const id = integerAt(message, offsets[NextHopAttribute.id]);
  const groupAt = offsets[NextHopAttribute.group];
  if (groupAt !== undefined) {
    const members: GroupMember[] = [];
    for (let at = groupAt; at < endOf(message, groupAt); at += GROUP_MEMBER_BYTES)
      members.push({ id: message.readUInt32LE(at), weight: message[at + 4]! + 1 });
    return { id, hop: null, members };
  }
  const interfaceIndex = integerAt(message, offsets[NextHopAttribute.outInterface]);
  const gatewayAt = offsets[NextHopAttribute.gateway];
  const family = message[MESSAGE_HEADER_BYTES]!;
  const gateway = gatewayAt === undefined ? null : addressAt(message, family, gatewayAt);
  return { id, hop: interfaceIndex === 0 ? null : { interfaceIndex, gateway }, members: [{ id }] };
}
