import { constants } from 'node:os';
import ipaddr from 'ipaddr.js';
import { AF_INET, AF_INET6 } from '../constants.ts';
import { NetlinkError } from '../errors.ts';
import { sendInBackground } from '../socket/libc.ts';
import { MessageWriter } from '../socket/message-writer.ts';
import {
  MESSAGE_HEADER_BYTES,
  NETLINK_ROUTE,
  NLM_F_CREATE,
  NLM_F_EXCL,
  NLM_F_REQUEST,
  NLMSG_ERROR,
} from '../socket/netlink-protocol.ts';
import { NetlinkSocket } from '../socket/netlink-socket.ts';
import { answersOf } from '../socket/nfnetlink.ts';
import {
  IFA_LOCAL,
  IFF_UP,
  IFLA_IFNAME,
  RTA_DST,
  RTM_DELADDR,
  RTM_GETLINK,
  RTM_GETROUTE,
  RTM_NEWADDR,
  RTM_NEWLINK,
} from './route-message.ts';

// linux/rtnetlink.h, if_link.h and if_addr.h.
const RTM_NEWROUTE = 24;
const RTA_PRIORITY = 6;
const RT_TABLE_MAIN = 254;
const RTPROT_BOOT = 3;
const RTN_BLACKHOLE = 6;
const RTM_F_FIB_MATCH = 0x2000;
const NLM_F_REPLACE = 0x100;
const IFLA_LINKINFO = 18;
const IFLA_INFO_KIND = 1;
const IFA_CACHEINFO = 6;
const IFA_F_NODAD = 2;
const RT_SCOPE_LINK = 253;
const FOREVER = 0xffff_ffff;
const { EACCES, EADDRNOTAVAIL, ENODEV, EOPNOTSUPP } = constants.errno;
/** IPv6 is disabled on the interface, or in the kernel. */
const NO_IPV6: readonly number[] = [EACCES, EOPNOTSUPP];
/** The kernel's own route to the prefix of an IPv6 address has 256. */
const blackholeMetric = 1;

interface Answer {
  readonly errno: number;
  /** Without the netlink header; empty for a request that has no answer. */
  readonly body: Buffer;
}

/**
 * An interface that carries no packets, and whose addresses are signals to a routing daemon. It outlives this process.
 * One call at a time. Each may wait for the kernel's lock of all interfaces, and throws a `NetlinkError` if the kernel refuses.
 */
export class SignalLink {
  readonly #name: string;
  readonly #socket: NetlinkSocket;
  readonly #writer = new MessageWriter(0);
  /** The IPv6 prefixes with a lifetime that were added, and not removed since. */
  readonly #leases = new Set<string>();
  #index = 0;

  constructor(name: string, options: { readonly namespace?: string } = {}) {
    this.#name = name;
    this.#socket = new NetlinkSocket({ protocol: NETLINK_ROUTE, ...options });
  }

  /** Makes sure that the interface exists and is up. @returns whether it was created */
  async raise(): Promise<boolean> {
    const { errno, body } = await this.#askLink(RTM_GETLINK, 0);
    if (errno === ENODEV) {
      let created = await this.#create('dummy');
      // A bridge without ports does the same job.
      if (created.errno === EOPNOTSUPP) created = await this.#create('bridge');
      check(`create the interface ${this.#name}`, created.errno);
      await this.raise();
      return true;
    }
    check(`find the interface ${this.#name}`, errno);
    this.#index = body.readUInt32LE(4);
    if ((body.readUInt32LE(8) & IFF_UP) === 0) {
      check(`set ${this.#name} up`, (await this.#askLink(RTM_NEWLINK, 0)).errno);
    }
    return false;
  }

  /**
   * Adds an address, or renews it. No socket takes it as its source.
   *
   * @param prefix `ADDRESS/BITS`. One of IPv6 is skipped if IPv6 is disabled.
   * @param lifetimeSeconds The kernel removes it afterwards; null: never. An IPv6 prefix with a lifetime also gets a permanent blackhole route.
   */
  async add(prefix: string, lifetimeSeconds: number | null): Promise<void> {
    const isIpv6 = prefix.includes(':');
    const valid = lifetimeSeconds ?? FOREVER;
    if (isIpv6 && lifetimeSeconds !== null && !this.#leases.has(prefix)) {
      await this.#writeBlackhole(prefix);
      this.#leases.add(prefix);
    }
    this.#beginAddress(RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, prefix);
    this.#writer.attributeBytes(IFA_CACHEINFO, words(isIpv6 ? 0 : valid, valid, 0, 0), 16);
    const { errno } = await this.#send();
    if (!(isIpv6 && NO_IPV6.includes(errno))) check(`add ${prefix} to ${this.#name}`, errno);
  }

  /** An address that is not there is no error. */
  async remove(prefix: string): Promise<void> {
    this.#leases.delete(prefix);
    this.#beginAddress(RTM_DELADDR, 0, prefix);
    const { errno } = await this.#send();
    if (errno === EADDRNOTAVAIL || (prefix.includes(':') && NO_IPV6.includes(errno))) return;
    check(`remove ${prefix} from ${this.#name}`, errno);
  }

  /** Whether the kernel has a route for this address alone. A default route or another shorter prefix does not count. */
  async hasHostRoute(address: string): Promise<boolean> {
    const bytes = Uint8Array.from(ipaddr.parse(address).toByteArray());
    const bits = 8 * bytes.length;
    this.#begin(RTM_GETROUTE, 0, words(familyOf(bytes) | (bits << 8), 0, RTM_F_FIB_MATCH));
    this.#writer.attributeBytes(RTA_DST, bytes, bytes.length);
    const { errno, body } = await this.#send();
    return errno === 0 && body[1] === bits;
  }

  close(): void {
    this.#socket.close();
  }

  /**
   * When an IPv6 address with a lifetime ends, the kernel keeps the route to its prefix for up to 30 s. FRR 10.3 resolves next hops
   * through that route, so the signal would stay on. FRR prefers this blackhole to that route, and a present address to both.
   * It ignores a route to the prefix of a present address, so the blackhole is written before the address, for each new lease.
   */
  async #writeBlackhole(prefix: string): Promise<void> {
    const [address, bits] = ipaddr.parseCIDR(prefix);
    const bytes = Uint8Array.from(address.toByteArray());
    const kind = RT_TABLE_MAIN | (RTPROT_BOOT << 8) | (RTN_BLACKHOLE << 24);
    this.#begin(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, words(AF_INET6 | (bits << 8), kind, 0));
    this.#writer.attributeBytes(RTA_DST, bytes, bytes.length);
    this.#writer.attributeBytes(RTA_PRIORITY, words(blackholeMetric), 4);
    const { errno } = await this.#send();
    if (!NO_IPV6.includes(errno)) check(`add a blackhole route for ${prefix}`, errno);
  }

  #create(kind: string): Promise<Answer> {
    return this.#askLink(RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, kind);
  }

  #askLink(type: number, flags: number, kind?: string): Promise<Answer> {
    const writer = this.#writer;
    const up = type === RTM_NEWLINK ? IFF_UP : 0;
    this.#begin(type, flags, words(0, 0, up, up));
    writer.attributeText(IFLA_IFNAME, this.#name);
    if (kind !== undefined) {
      const nest = writer.openNest(IFLA_LINKINFO);
      writer.attributeText(IFLA_INFO_KIND, kind);
      writer.closeNest(nest);
    }
    return this.#send();
  }

  #beginAddress(type: number, flags: number, prefix: string): void {
    const [address, bits] = ipaddr.parseCIDR(prefix);
    const bytes = Uint8Array.from(address.toByteArray());
    const first = familyOf(bytes) | (bits << 8) | (IFA_F_NODAD << 16) | (RT_SCOPE_LINK << 24);
    this.#begin(type, flags, words(first, this.#index));
    this.#writer.attributeBytes(IFA_LOCAL, bytes, bytes.length);
  }

  #begin(type: number, flags: number, header: Uint8Array): void {
    this.#writer.clear();
    this.#writer.begin(type, NLM_F_REQUEST | flags, 0);
    for (const byte of header) this.#writer.u8(byte);
  }

  async #send(): Promise<Answer> {
    const writer = this.#writer;
    writer.end();
    await sendInBackground(this.#socket.fd, writer.bytes, writer.length);
    let answer: Answer = { errno: 0, body: Buffer.alloc(0) };
    for (const message of answersOf(this.#socket)) {
      const body = Buffer.from(message.subarray(MESSAGE_HEADER_BYTES));
      answer = { errno: message.readUInt16LE(4) === NLMSG_ERROR ? -body.readInt32LE(0) : 0, body };
    }
    return answer;
  }
}

function check(operation: string, errno: number): void {
  if (errno !== 0) throw new NetlinkError(operation, errno);
}

function familyOf(address: Uint8Array): number {
  return address.length === 4 ? AF_INET : AF_INET6;
}

/** In host order, as rtnetlink's structures have them. */
function words(...values: number[]): Uint8Array {
  return new Uint8Array(Uint32Array.from(values).buffer);
}
