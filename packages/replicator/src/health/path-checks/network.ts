/** An interface. keepalived's virtual MAC interfaces count as their parent. */
export interface Link {
  readonly name: string;
  /** The physical port through which its frames leave. All VLANs of a trunk have the same. */
  readonly port: string;
  /** It uses ARP and neighbor discovery. */
  readonly hasNeighbors: boolean;
  readonly isTunnel: boolean;
  /** It is up, and has a carrier. */
  readonly isUp: boolean;
  /** As ADDRESS/LENGTH, with the VIPs that it has now. */
  readonly addresses: readonly string[];
  /** By address: the MAC address that goes with it. */
  readonly macs: ReadonlyMap<string, string>;
}

export interface Neighbor {
  readonly link: string;
  readonly address: string;
}

/** An ARP request or a neighbor solicitation. */
export interface Probe extends Neighbor {
  readonly source: string;
  /** With it, the probe is a unicast, which no other host sees. */
  readonly mac: string | null;
  /** Otherwise the other firewalls have to receive it too. */
  readonly isForAll: boolean;
}

export interface Reply extends Neighbor {
  /** null if it is no reply, but another firewall's probe for that neighbor. */
  readonly mac: string | null;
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
  /** `connected`: it comes with an address. `dynamic`: a routing daemon has added it. `lease`: DHCP or a router advertisement has. */
  readonly origin: 'connected' | 'static' | 'dynamic' | 'lease' | 'keepalived';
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
export interface RoutingRule {
  /** As ADDRESS/LENGTH. The length is 0 if it matches any. */
  readonly from: string;
  readonly to: string;
  /** 0 if it matches any. */
  readonly ipProtocol: number;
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
  /** The kernel has more routes or ip rules than were read. */
  readonly isPartial: boolean;
  readonly rules: readonly RoutingRule[];
  /** Those that the kernel has just used. */
  readonly neighbors: readonly Neighbor[];
}

/** What keepalived.conf gives a firewall when it takes over. */
export interface TakeoverAdditions {
  /** Those of keepalived.conf, each with its interface. */
  readonly vips: ReadonlyMap<string, string | null>;
  /** Those of them that move with this traffic group. */
  readonly groupVips: readonly string[];
  /** The networks of `virtual_routes`. */
  readonly routes: readonly string[];
  readonly hasRules: boolean;
  /** keepalived runs a script when it enters the state BACKUP. */
  readonly hasBackupScript: boolean;
  /** false until the file is known, and if one of those routes could not be read. */
  readonly isWhole: boolean;
}

/** A firewall's interfaces, neighbors and routes. Every method may throw. */
export interface Network {
  /** The same array until something in it changes. */
  links(): readonly Link[];
  /** The same object until something in it changes. */
  additions(): TakeoverAdditions;
  /** false without CAP_NET_RAW. */
  readonly canProbe: boolean;
  probe(probe: Probe): void;
  /** From now on, `replies` has the other firewalls' probes for addresses of that family. */
  listen(address: string): void;
  /** Since the last call. */
  replies(): Iterable<Reply>;
  /** The hosts that have answered TCP traffic since the last call. That costs time for each packet, so only these interfaces are watched. */
  answers(links: readonly string[]): Neighbor[];
  route(query: RouteQuery): RouteResult;
  readTables(): Promise<NetworkTables>;
  close(): void;
}
