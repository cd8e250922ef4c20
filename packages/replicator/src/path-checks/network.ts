/** An interface. keepalived's virtual MAC interfaces count as their parent. */
export interface Link {
  readonly name: string;
  /** A `tunnel` has no ARP or neighbor discovery. */
  readonly kind: 'ethernet' | 'bridge' | 'tunnel';
  /** It is up, and has a carrier. */
  readonly isUp: boolean;
  /** As ADDRESS/LENGTH, with the VIPs that it has now. */
  readonly addresses: readonly string[];
}

export interface Neighbor {
  readonly link: string;
  readonly address: string;
}

/** A forwarded packet as the routing code sees it: after DNAT, and before SNAT. */
export interface RouteQuery {
  readonly source: string;
  readonly destination: string;
  /** Where it arrives. With null, the kernel routes it as its own packet, from no particular source. */
  readonly link: string | null;
  readonly mark: number;
  readonly protocol: number;
  readonly sourcePort: number;
  readonly destinationPort: number;
}

export interface NextHop {
  readonly link: string;
  readonly gateway: string | null;
}

export interface Route {
  /** As ADDRESS/LENGTH. */
  readonly network: string;
  readonly table: number;
  /** `connected`: it comes with an address. `dynamic`: a routing daemon has added it. */
  readonly origin: 'connected' | 'static' | 'dynamic';
  /** At least one, and all have a carrier. */
  readonly hops: readonly NextHop[];
  readonly mtu: number;
}

/**
 * - `no-route`: there is none, or its interface has no carrier.
 * - `refused`: by a blackhole, by `rp_filter`, or because the interface does not forward.
 * - `unknown`: the packet is for the firewall itself, or the kernel names no next hop.
 */
export type RouteResult = Route | 'no-route' | 'refused' | 'unknown';

/** An ip rule other than the kernel's three. */
interface RoutingRule {
  /** As ADDRESS/LENGTH: its `from` and its `to`. */
  readonly networks: readonly string[];
  /** The first and the last port of its `sport` and its `dport`. */
  readonly portRanges: readonly (readonly [number, number])[];
  readonly mark: number;
  readonly markMask: number;
  readonly table: number;
  /** keepalived has added it. */
  readonly isVirtual: boolean;
}

export interface NetworkTables {
  readonly routes: readonly Route[];
  /** The kernel has more routes than were read. */
  readonly isPartial: boolean;
  readonly rules: readonly RoutingRule[];
  /** Those that the kernel has just used. */
  readonly neighbors: readonly Neighbor[];
}

/** What a firewall gets only when it takes over. */
export interface TakeoverAdditions {
  /** Those of keepalived.conf, each with its interface. */
  readonly vips: ReadonlyMap<string, string | null>;
  /** The networks of `virtual_routes`. */
  readonly routes: readonly string[];
  readonly hasRules: boolean;
  /** A notify script or a hook may add anything. */
  readonly isOpenEnded: boolean;
}

/** A firewall's interfaces, neighbors and routes. Every method may throw. */
export interface Network {
  /** The same array until something in it changes. */
  links(): readonly Link[];
  /** The same object until something in it changes. */
  additions(): TakeoverAdditions;
  /** By link. */
  receivedPackets(): ReadonlyMap<string, number>;
  /** false without CAP_NET_RAW. */
  readonly canProbe: boolean;
  /** Sends an ARP request or a neighbor solicitation. */
  probe(neighbor: Neighbor, source: string): void;
  /** The neighbors that have replied since the last call. */
  replies(): Iterable<Neighbor>;
  route(query: RouteQuery): RouteResult;
  readTables(): Promise<NetworkTables>;
  close(): void;
}
