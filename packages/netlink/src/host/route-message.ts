import { AF_INET, AF_INET6 } from '../constants.ts';
import type { DatagramSource } from '../socket/datagram-source.ts';
import { formatAddress, macText } from '../socket/ip-address.ts';
import type { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NLA_TYPE_MASK,
  NLM_F_DUMP,
  NLM_F_DUMP_INTR,
  NLM_F_REQUEST,
  NLMSG_DONE,
  NLMSG_ERROR,
} from '../socket/netlink-protocol.ts';

/** Numbers of rtnetlink (linux/rtnetlink.h, if_link.h, if_addr.h, if.h). */
export const RTM_GETLINK = 18;
export const RTM_GETADDR = 22;
export const RTM_NEWLINK = 16;
const RTM_DELLINK = 17;
export const RTM_NEWADDR = 20;
export const RTM_DELADDR = 21;
export const RTM_GETROUTE = 26;
export const RTA_DST = 1;
export const RouteGroup = { link: 1, ipv4Address: 5, ipv6Address: 9 } as const;

const ARPHRD_ETHER = 1;
const IFLA_ADDRESS = 1;
export const IFLA_IFNAME = 3;
const IFLA_MTU = 4;
const IFLA_LINK = 5;
const IFLA_MASTER = 10;
const IFLA_LINKINFO = 18;
const IFLA_INFO_KIND = 1;
const IFLA_INFO_SLAVE_KIND = 4;
const IFLA_LINK_NETNSID = 37;
const IFA_ADDRESS = 1;
export const IFA_LOCAL = 2;
/** struct ifa_cacheinfo: the two lifetimes, then the times of creation and of the last update. */
const IFA_CACHEINFO = 6;
export const IFF_UP = 0x1;
const IFF_LOOPBACK = 0x8;
const IFF_NOARP = 0x80;
const IFF_LOWER_UP = 0x10000;
const LINK_HEADER_BYTES = 16;
const ADDRESS_HEADER_BYTES = 8;
const SCOPES = new Map<number, AddressScope>([
  [0, 'global'],
  [200, 'site'],
  [253, 'link'],
  [254, 'host'],
]);

export type AddressScope = 'global' | 'site' | 'link' | 'host' | 'other';

/** One message about an interface or an address. */
export type RouteMessage =
  | {
      readonly kind: 'link';
      readonly removed: boolean;
      readonly index: number;
      readonly name: string;
      /** Administratively up and with a carrier. */
      readonly up: boolean;
      /** False for loopback, dummy and tunnel interfaces. */
      readonly hasNeighbors: boolean;
      /** The interface that a macvlan or VLAN is on; 0 for none. */
      readonly parentIndex: number;
      /** Its other end, or its parent, is in another network namespace. */
      readonly crossesNamespaces?: true | undefined;
      /** Only for a port of a bridge. */
      readonly bridgeIndex?: number | undefined;
      /** null unless it is an Ethernet interface. */
      readonly mac: string | null;
      readonly mtu?: number | undefined;
      /** Such as `bridge` or `macvlan`. Hardware has none. */
      readonly type?: string | undefined;
    }
  | {
      readonly kind: 'address';
      readonly removed: boolean;
      readonly family: 'ipv4' | 'ipv6';
      readonly address: string;
      readonly prefixLength: number;
      readonly interfaceIndex: number;
      readonly scope: AddressScope;
      /** In hundredths of a second since the boot. */
      readonly createdAt?: number | undefined;
    }
  /** End of a dump; errno 0 for success. */
  | { readonly kind: 'end'; readonly sequence: number; readonly errno: number };

/** Writes the request for a list of all interfaces or all addresses. */
export function writeRouteDump(writer: MessageWriter, type: number, sequence: number): void {
  writer.begin(type, NLM_F_REQUEST | NLM_F_DUMP, sequence);
  for (let index = 0; index < LINK_HEADER_BYTES; index++) writer.u8(0);
  writer.end();
}

/** What one walk over datagrams met besides messages. */
export interface RouteWalk {
  malformed: number;
  interrupted: boolean;
}

/** Messages of received datagrams; what does not parse is counted and skipped. */
export function* routeMessages(source: DatagramSource, walk: RouteWalk): Generator<RouteMessage> {
  while (source.nextDatagram()) {
    const { view, end } = source;
    for (let at = source.offset; end - at >= MESSAGE_HEADER_BYTES; ) {
      const length = view.getUint32(at, true);
      if (length < MESSAGE_HEADER_BYTES || length > end - at) {
        walk.malformed++;
        break;
      }
      if ((view.getUint16(at + 6, true) & NLM_F_DUMP_INTR) !== 0) walk.interrupted = true;
      const message = decode(view, at, at + length, walk);
      if (message !== null) yield message;
      at += (length + 3) & ~3;
    }
  }
}

function decode(view: DataView, at: number, end: number, walk: RouteWalk): RouteMessage | null {
  const type = view.getUint16(at + 4, true);
  const body = at + MESSAGE_HEADER_BYTES;
  switch (type) {
    case NLMSG_DONE:
    case NLMSG_ERROR: {
      const errno = end - body >= 4 ? -view.getInt32(body, true) : 0;
      return { kind: 'end', sequence: view.getUint32(at + 8, true), errno: Math.max(errno, 0) };
    }
    case RTM_NEWLINK:
    case RTM_DELLINK:
      // A bridge tells of its ports in the same messages, under its own family.
      if (end > body && view.getUint8(body) !== 0) return null;
      return counted(walk, decodeLink(view, body, end, type === RTM_DELLINK));
    case RTM_NEWADDR:
    case RTM_DELADDR:
      return counted(walk, decodeAddress(view, body, end, type === RTM_DELADDR));
    default:
      return null;
  }
}

function counted(walk: RouteWalk, message: RouteMessage | null): RouteMessage | null {
  if (message === null) walk.malformed++;
  return message;
}

function decodeLink(
  view: DataView,
  at: number,
  end: number,
  removed: boolean,
): RouteMessage | null {
  if (end - at < LINK_HEADER_BYTES) return null;
  const name = attribute(view, at + LINK_HEADER_BYTES, end, IFLA_IFNAME);
  if (name === null) return null;
  const flags = view.getUint32(at + 8, true);
  const isParentHere = attribute(view, at + LINK_HEADER_BYTES, end, IFLA_LINK_NETNSID) === null;
  const parent = isParentHere ? attribute(view, at + LINK_HEADER_BYTES, end, IFLA_LINK) : null;
  const mac = attribute(view, at + LINK_HEADER_BYTES, end, IFLA_ADDRESS);
  const mtu = attribute(view, at + LINK_HEADER_BYTES, end, IFLA_MTU);
  return {
    kind: 'link',
    removed,
    index: view.getInt32(at + 4, true),
    name: text(name),
    mac: mac !== null && view.getUint16(at + 2, true) === ARPHRD_ETHER ? macText(mac) : null,
    up: (flags & IFF_UP) !== 0 && (flags & IFF_LOWER_UP) !== 0,
    hasNeighbors: (flags & (IFF_LOOPBACK | IFF_NOARP)) === 0,
    parentIndex:
      parent?.length === 4 ? view.getInt32(parent.byteOffset - view.byteOffset, true) : 0,
    crossesNamespaces: !isParentHere || undefined,
    mtu: mtu?.length === 4 ? view.getUint32(mtu.byteOffset - view.byteOffset, true) : undefined,
    type: linkInfo(view, at + LINK_HEADER_BYTES, end, IFLA_INFO_KIND),
    bridgeIndex: bridgeOf(view, at + LINK_HEADER_BYTES, end),
  };
}

function bridgeOf(view: DataView, at: number, end: number): number | undefined {
  const master = attribute(view, at, end, IFLA_MASTER);
  const isPort = master?.length === 4 && linkInfo(view, at, end, IFLA_INFO_SLAVE_KIND) === 'bridge';
  return isPort ? view.getInt32(master.byteOffset - view.byteOffset, true) : undefined;
}

function linkInfo(view: DataView, at: number, end: number, wanted: number): string | undefined {
  const info = attribute(view, at, end, IFLA_LINKINFO);
  if (info === null) return undefined;
  const start = info.byteOffset - view.byteOffset;
  const value = attribute(view, start, start + info.length, wanted);
  return value === null ? undefined : text(value);
}

function decodeAddress(
  view: DataView,
  at: number,
  end: number,
  removed: boolean,
): RouteMessage | null {
  if (end - at < ADDRESS_HEADER_BYTES) return null;
  const family = view.getUint8(at);
  if (family !== AF_INET && family !== AF_INET6) return null;
  const attributes = at + ADDRESS_HEADER_BYTES;
  // On a point-to-point link IFA_ADDRESS is the other end's.
  const bytes =
    attribute(view, attributes, end, IFA_LOCAL) ?? attribute(view, attributes, end, IFA_ADDRESS);
  if (bytes === null || bytes.length !== (family === AF_INET ? 4 : 16)) return null;
  const times = attribute(view, attributes, end, IFA_CACHEINFO);
  return {
    kind: 'address',
    removed,
    family: family === AF_INET ? 'ipv4' : 'ipv6',
    address: formatAddress(family, bytes),
    prefixLength: view.getUint8(at + 1),
    interfaceIndex: view.getUint32(at + 4, true),
    scope: SCOPES.get(view.getUint8(at + 3)) ?? 'other',
    createdAt: times?.length === 16 ? Buffer.from(times).readUInt32LE(8) : undefined,
  };
}

function attribute(view: DataView, at: number, end: number, wanted: number): Uint8Array | null {
  for (let next = at; end - next >= 4; ) {
    const length = view.getUint16(next, true);
    if (length < 4 || length > end - next) return null;
    if ((view.getUint16(next + 2, true) & NLA_TYPE_MASK) === wanted) {
      return new Uint8Array(view.buffer, view.byteOffset + next + 4, length - 4);
    }
    next += (length + 3) & ~3;
  }
  return null;
}

function text(bytes: Uint8Array): string {
  const zero = bytes.indexOf(0);
  return String.fromCharCode(...bytes.subarray(0, zero < 0 ? bytes.length : zero));
}
