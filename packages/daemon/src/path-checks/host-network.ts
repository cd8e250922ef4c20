import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { type AddressMonitor, AF_INET, AF_INET6 } from '@raftwall/netlink';
import {
  ForwardingLookup,
  type KernelRoute,
  NeighborSocket,
  readRoutingTables,
} from '@raftwall/netlink/internal';
import {
  type Link,
  type Neighbor,
  type Network,
  type NetworkTables,
  parseAddress,
  type Route,
  type RouteQuery,
  type RouteResult,
  type TakeoverAdditions,
} from '@raftwall/replicator';
import { HostLinks } from './host-links.ts';

/** Of /etc/iproute2/rt_protos. All others are routing daemons. */
const RouteProtocol = {
  unspecified: 0,
  kernel: 2,
  boot: 3,
  static: 4,
  ra: 9,
  dhcp: 16,
  keepalived: 18,
} as const;
const staticProtocols: readonly number[] = Object.values(RouteProtocol);
/** Of each cache. */
const entriesMax = 16_384;

/** A neighbor that was probed. */
interface Probed {
  readonly mac: Uint8Array;
  hasReplied: boolean;
}

/** The interfaces, neighbors and routes of this machine, for the path checks. */
export class HostNetwork implements Network {
  readonly additions: () => TakeoverAdditions;
  readonly canProbe: boolean;
  readonly #monitor: AddressMonitor;
  readonly #lookup = new ForwardingLookup();
  /** By family. Each IPv6 packet passes the filter of its socket, so that is opened only when needed. */
  readonly #sockets = new Map<number, NeighborSocket>();
  /** By `LINK ADDRESS`. */
  readonly #probed = new Map<string, Probed>();
  readonly #bytes = new Map<string, Uint8Array>();
  #known: { readonly version: number; readonly links: HostLinks } | null = null;

  constructor(monitor: AddressMonitor, additions: () => TakeoverAdditions) {
    this.#monitor = monitor;
    this.additions = additions;
    try {
      this.#socketOf(AF_INET);
    } catch {
      // The status lists the interfaces as untested, and names CAP_NET_RAW.
    }
    this.canProbe = this.#sockets.size > 0;
  }

  links(): readonly Link[] {
    return this.#links.all;
  }

  /** Unlike netlink, this file needs no lock that a driver may hold. */
  receivedPackets(): ReadonlyMap<string, number> {
    const packets = new Map<string, number>();
    const text = readFileSync('/proc/self/net/dev', 'utf8');
    for (const [, name, count] of text.matchAll(/^ *([^\s:]+): *\d+ +(\d+).*/gm))
      packets.set(name!, Number(count));
    return packets;
  }

  /** A neighbor that has replied to the last probe gets a unicast, which no other host sees. */
  probe({ link, address }: Neighbor, source: string): void {
    const sender = this.#links.senders.get(`${link} ${source}`);
    if (sender === undefined) return;
    const probed = cached(this.#probed, `${link} ${address}`, () => ({
      mac: new Uint8Array(6),
      hasReplied: false,
    }));
    const neighbor = this.#bytesOf(address);
    this.#socketOf(neighbor.length === 4 ? AF_INET : AF_INET6).send({
      interfaceIndex: sender.interfaceIndex,
      sourceMac: sender.sourceMac,
      source: this.#bytesOf(source),
      neighbor,
      neighborMac: probed.hasReplied ? probed.mac : null,
    });
    probed.hasReplied = false;
  }

  replies(): Neighbor[] {
    const { byIndex } = this.#links;
    const replies: Neighbor[] = [];
    for (const socket of this.#sockets.values()) {
      socket.receive((interfaceIndex, address, mac) => {
        const link = byIndex.get(interfaceIndex)?.name ?? '';
        const probed = this.#probed.get(`${link} ${address}`);
        if (probed === undefined) return;
        probed.mac.set(mac);
        probed.hasReplied = true;
        replies.push({ link, address });
      });
    }
    return replies;
  }

  route(query: RouteQuery): RouteResult {
    const found = this.#lookup.routeOf({
      source: this.#bytesOf(query.source),
      destination: this.#bytesOf(query.destination),
      interfaceIndex: this.#links.byName.get(query.link ?? '')?.index ?? 0,
      mark: query.mark,
      protocol: query.protocol,
      sourcePort: query.sourcePort,
      destinationPort: query.destinationPort,
    });
    if (typeof found === 'number')
      return found === constants.errno.ENETUNREACH ? 'no-route' : 'refused';
    return found === null ? 'unknown' : this.#resultOf(found);
  }

  async readTables(): Promise<NetworkTables> {
    const { routes, isPartial, rules, neighbors } = await readRoutingTables();
    const { byIndex } = this.#links;
    return {
      routes: routes.map((it) => this.#resultOf(it)).filter((it) => typeof it === 'object'),
      isPartial,
      rules: rules.map((it) => ({ ...it, isVirtual: it.protocol === RouteProtocol.keepalived })),
      neighbors: neighbors.flatMap(({ interfaceIndex, address }) => {
        const link = byIndex.get(interfaceIndex);
        return link ? { link: link.name, address } : [];
      }),
    };
  }

  close(): void {
    this.#lookup.close();
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
  }

  get #links(): HostLinks {
    const { version } = this.#monitor;
    if (this.#known?.version !== version)
      this.#known = { version, links: new HostLinks(this.#monitor) };
    return this.#known.links;
  }

  #socketOf(family: number): NeighborSocket {
    return cached(this.#sockets, family, () => new NeighborSocket(family));
  }

  #bytesOf(address: string): Uint8Array {
    return cached(this.#bytes, address, () => {
      const { family, bytes } = parseAddress(address);
      return family === AF_INET ? bytes.slice(0, 4) : bytes;
    });
  }

  #resultOf({ network, table, protocol, hops, mtu }: KernelRoute): RouteResult {
    const { byIndex } = this.#links;
    if (hops.length === 0 || !hops.every((it) => byIndex.has(it.interfaceIndex))) return 'unknown';
    const usable = hops
      .map(({ interfaceIndex, gateway }) => ({ link: byIndex.get(interfaceIndex)!, gateway }))
      .filter(({ link }) => link.isUp);
    if (usable.length === 0) return 'no-route';
    return {
      network,
      table,
      origin: originOf(protocol),
      hops: usable.map(({ link, gateway }) => ({ link: link.name, gateway })),
      mtu: usable.reduce(
        (least, { link }) => Math.min(least, link.mtu),
        mtu || Number.POSITIVE_INFINITY,
      ),
    };
  }
}

function originOf(protocol: number): Route['origin'] {
  if (protocol === RouteProtocol.kernel) return 'connected';
  return staticProtocols.includes(protocol) ? 'static' : 'dynamic';
}

function cached<Key, Value>(cache: Map<Key, Value>, key: Key, make: () => Value): Value {
  const known = cache.get(key);
  if (known !== undefined) return known;
  if (cache.size >= entriesMax) cache.clear();
  const value = make();
  cache.set(key, value);
  return value;
}
