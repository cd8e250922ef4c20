import { type AddressMonitor, AF_INET, AF_INET6 } from '@raftwall/netlink';
import { AnswerSocket, NeighborSocket } from '@raftwall/netlink/internal';
import type {
  Link,
  Neighbor,
  Network,
  NetworkTables,
  Probe,
  Reply,
  RouteQuery,
  RouteResult,
  TakeoverAdditions,
} from '@raftwall/replicator';
import { addressBytes, macBytes } from './address-bytes.ts';
import { HostLinks } from './host-links.ts';
import { HostRoutes } from './host-routes.ts';

/** The interfaces on which answered traffic is watched at one time. */
const watchedMax = 16;

/** The interfaces, neighbors and routes of this machine, for the path checks. */
export class HostNetwork implements Network {
  readonly additions: () => TakeoverAdditions;
  readonly canProbe: boolean;
  readonly #monitor: AddressMonitor;
  readonly #routes = new HostRoutes(() => this.#links);
  /** By family. Each IPv6 packet passes the filter of its socket, so that is opened only when needed. */
  readonly #sockets = new Map<number, NeighborSocket>();
  /** By the interface's index. */
  readonly #watched = new Map<number, AnswerSocket>();
  #known: { readonly version: number; readonly links: HostLinks } | null = null;

  constructor(monitor: AddressMonitor, additions: () => TakeoverAdditions) {
    this.#monitor = monitor;
    this.additions = additions;
    try {
      this.listen('0.0.0.0');
    } catch {
      // The status lists the interfaces as untested, and names CAP_NET_RAW.
    }
    this.canProbe = this.#sockets.size > 0;
  }

  links(): readonly Link[] {
    return this.#links.all;
  }

  probe({ link, address, source, mac, isForAll }: Probe): void {
    const { senders, macs } = this.#links.byName.get(link) ?? {};
    const [interfaceIndex, sourceMac] = [senders?.get(source), macs?.get(source)];
    if (interfaceIndex === undefined || sourceMac === undefined) return;
    this.#socketFor(address).send({
      interfaceIndex,
      sourceMac: macBytes(sourceMac),
      source: addressBytes(source),
      neighbor: addressBytes(address),
      neighborMac: mac === null ? null : macBytes(mac),
      isForAll,
    });
  }

  listen(address: string): void {
    this.#socketFor(address);
  }

  replies(): Reply[] {
    const { byIndex } = this.#links;
    const replies: Reply[] = [];
    const add = (interfaceIndex: number, address: string, mac: string | null): void => {
      replies.push({ link: byIndex.get(interfaceIndex)?.name ?? '', address, mac });
    };
    for (const socket of this.#sockets.values()) {
      socket.receive({
        onReply: add,
        onRequest: (index, address) => add(index, address, null),
      });
    }
    return replies;
  }

  answers(links: readonly string[]): Neighbor[] {
    const { byName, byIndex } = this.#links;
    const indexes = new Set(links.flatMap((it) => byName.get(it)?.indexes ?? []));
    const wanted = this.canProbe ? [...indexes].slice(0, watchedMax) : [];
    for (const [index, socket] of this.#watched) {
      if (wanted.includes(index)) continue;
      socket.close();
      this.#watched.delete(index);
    }
    return wanted.flatMap((index) => {
      const socket = this.#watched.get(index) ?? new AnswerSocket(index);
      this.#watched.set(index, socket);
      return [...socket.receive()].map((address) => ({ link: byIndex.get(index)!.name, address }));
    });
  }

  route(query: RouteQuery): RouteResult {
    return this.#routes.route(query);
  }

  readTables(): Promise<NetworkTables> {
    return this.#routes.readTables();
  }

  close(): void {
    this.#routes.close();
    for (const socket of [...this.#sockets.values(), ...this.#watched.values()]) socket.close();
    this.#sockets.clear();
    this.#watched.clear();
  }

  get #links(): HostLinks {
    const { version } = this.#monitor;
    if (this.#known?.version !== version)
      this.#known = { version, links: new HostLinks(this.#monitor) };
    return this.#known.links;
  }

  #socketFor(address: string): NeighborSocket {
    const family = address.includes(':') ? AF_INET6 : AF_INET;
    const socket = this.#sockets.get(family) ?? new NeighborSocket(family);
    this.#sockets.set(family, socket);
    return socket;
  }
}
