import { isLinkLocal } from '../../base/address.ts';
import type { Link, TakeoverAdditions } from './network.ts';
import { hostOf, NetworkIndex, networkOf } from './network-index.ts';

const macsMax = { perLink: 8, all: 8_192 } as const;

/** An interface, as one firewall describes it to another. They may have different names for it. */
export interface LinkIdentity {
  readonly name: string;
  readonly networks: readonly string[];
  /** The VIPs that the interface has now. */
  readonly vips: readonly string[];
}

export interface OtherFirewall {
  readonly id: string;
  readonly addresses: readonly string[];
  /** Its MAC addresses by IP address, as far as it has reported them. */
  readonly macs: ReadonlyMap<string, string>;
}

export interface LayoutInputs {
  readonly node: string;
  /** This firewall is the MASTER and the active node of the traffic group. */
  readonly isMaster: boolean;
  readonly canProbe: boolean;
  readonly links: readonly Link[];
  readonly additions: TakeoverAdditions;
  /** The VIPs of all traffic groups. `groupVips` has those of this group. The VIPs in `additions` are added to both. */
  readonly vips: readonly string[];
  readonly groupVips: ReadonlySet<string>;
  /** This firewall's addresses that it has had only as MASTER. */
  readonly floating: readonly string[];
  readonly others: readonly OtherFirewall[];
}

/** An address from which this firewall may probe. */
export interface Source {
  readonly address: string;
  /**
   * Only the MASTER may use it. Its IP or MAC address is shared between the firewalls, so a probe from it draws the traffic to
   * the sender.
   */
  readonly isMasters: boolean;
}

export interface LocalLink extends Link, LinkIdentity {
  /** The networks of its VIPs. */
  readonly virtualNetworks: readonly string[];
  /** A VIP on the loopback interface does not count, because all firewalls may have it. */
  readonly hasGroupVip: boolean;
  /** Its addresses that are neither VIPs nor on another firewall, now or after a takeover. */
  readonly ownAddresses: readonly string[];
  readonly hasSharedMac: boolean;
  /** The addresses to probe from. Those that a standby may use come first. */
  readonly sources: readonly Source[];
  readonly sourceByNetwork: NetworkIndex<Source>;
  readonly firewalls: { readonly id: string; readonly address: string }[];
}

/** This firewall's interfaces and addresses at one time. */
export class Layout {
  readonly node: string;
  readonly isMaster: boolean;
  readonly canProbe: boolean;
  readonly hasGroupVip: boolean;
  readonly links = new Map<string, LocalLink>();
  readonly additions: TakeoverAdditions;
  /** The networks of `virtual_routes`. */
  readonly virtualRoutes: ReadonlySet<string>;
  readonly #vips: ReadonlySet<string>;
  readonly #groupVips: ReadonlySet<string>;
  readonly #floating: ReadonlySet<string>;
  readonly #foreign: ReadonlySet<string>;
  readonly #foreignMacs: ReadonlySet<string>;
  readonly #byNetwork: NetworkIndex<LocalLink>;
  readonly #byAddress = new Map<string, OtherFirewall>();

  constructor(inputs: LayoutInputs) {
    const { links, additions, floating, others } = inputs;
    this.node = inputs.node;
    this.isMaster = inputs.isMaster;
    this.canProbe = inputs.canProbe;
    this.additions = additions;
    this.virtualRoutes = new Set(additions.routes.map(networkOf));
    this.#vips = new Set([...inputs.vips, ...additions.vips.keys()]);
    this.#groupVips = new Set([...inputs.groupVips, ...additions.groupVips]);
    this.#floating = new Set(floating);
    this.#foreign = new Set([...this.#vips, ...others.flatMap((it) => it.addresses), ...floating]);
    this.#foreignMacs = new Set(others.flatMap((it) => [...it.macs.values()]));
    for (const link of links) this.links.set(link.name, this.#describe(link));
    this.hasGroupVip = [...this.links.values()].some((it) => it.hasGroupVip);
    this.#byNetwork = new NetworkIndex(
      [...this.links.values()].flatMap((link) => link.networks.map((it) => [it, link] as const)),
    );
    for (const other of others) {
      const { id, addresses, macs } = other;
      for (const address of addresses) {
        const link = this.linkWith(address);
        if (macs.has(address) && link !== undefined) this.#byAddress.set(address, other);
        // The other firewall is no use as a probe target if it would reply from a MAC address that this firewall has too.
        const isShared = [...(link?.macs.values() ?? [])].includes(macs.get(address) ?? '');
        if (link === undefined || isShared || link.macs.has(address)) continue;
        if (this.sourceFor(link, address)?.isMasters !== false) continue;
        if (!link.firewalls.some((it) => it.id === id)) link.firewalls.push({ id, address });
      }
    }
  }

  /** The MAC addresses to report to the other firewalls. Of many addresses that share a MAC address, only a few are listed. */
  get macs(): [address: string, mac: string][] {
    return [...this.links.values()]
      .flatMap(({ macs }) => {
        const byMac = new Map([...macs].map(([address, mac]) => [mac, address]));
        return [...macs].filter(([it, mac], at) => at < macsMax.perLink || byMac.get(mac) === it);
      })
      .slice(0, macsMax.all);
  }

  /** Whether it is a VIP, or another firewall has it. */
  isOfCluster(address: string): boolean {
    return this.#foreign.has(address);
  }

  /** The firewall that has that address, if its MAC address is known. */
  firewallWith(address: string): OtherFirewall | undefined {
    return this.#byAddress.get(address);
  }

  /** The interface whose network has that address. */
  linkWith(address: string): LocalLink | undefined {
    return this.#byNetwork.findText(address);
  }

  /**
   * The address from which to probe a neighbor, normally one in the neighbor's network. A neighbor may ignore other sources, so
   * its silence would prove nothing. Only a MASTER uses such a source, as its kernel does for an `onlink` gateway.
   */
  sourceFor(link: LocalLink, neighbor: string): Source | undefined {
    const isOfFamily = (it: Source): boolean => it.address.includes(':') === neighbor.includes(':');
    if (isLinkLocal(neighbor)) return link.sources.find(isOfFamily);
    return (
      link.sourceByNetwork.findText(neighbor) ??
      link.sources.find((it) => it.isMasters && isOfFamily(it))
    );
  }

  /** This firewall's interface to the same network as another firewall's. */
  counterpartOf({ name, networks, vips }: LinkIdentity): LocalLink | undefined {
    const sharesNetwork = (link: LocalLink | undefined): boolean =>
      link?.networks.some((it) => networks.includes(it)) === true;
    const namesake = this.links.get(name);
    if (sharesNetwork(namesake)) return namesake;
    const byNetwork = networks.map((it) => this.linkWith(hostOf(it))).find(sharesNetwork);
    const byVip = vips
      .filter((vip) => !isLinkLocal(vip))
      .map((vip) => this.links.get(this.additions.vips.get(vip) ?? ''));
    return byVip.find((it) => it !== undefined) ?? byNetwork ?? namesake;
  }

  #describe(link: Link): LocalLink {
    const global = link.addresses.filter((it) => !isLinkLocal(it));
    const vips = link.addresses.filter((it) => this.#vips.has(hostOf(it)));
    const ownAddresses = global.map(hostOf).filter((it) => !this.isOfCluster(it));
    const sources = global
      .flatMap((it) => {
        const source = this.#sourceOf(link, hostOf(it));
        return source ? [[it, source] as const] : [];
      })
      .sort(([, a], [, b]) => Number(a.isMasters) - Number(b.isMasters));
    return {
      ...link,
      networks: [...new Set(global.map(networkOf))],
      vips: vips.map(hostOf),
      virtualNetworks: vips.map(networkOf),
      hasGroupVip: link.hasNeighbors && vips.some((it) => this.#groupVips.has(hostOf(it))),
      ownAddresses,
      hasSharedMac: ownAddresses.some((it) => this.#foreignMacs.has(link.macs.get(it) ?? '')),
      sources: sources.map(([, source]) => source),
      sourceByNetwork: new NetworkIndex(sources),
      firewalls: [],
    };
  }

  #sourceOf({ macs, hasNeighbors }: Link, address: string): Source | null {
    const mac = macs.get(address);
    if (mac === undefined || !hasNeighbors || !this.canProbe) return null;
    const isOwn = !this.isOfCluster(address);
    if (isOwn && !this.#foreignMacs.has(mac)) return { address, isMasters: false };
    const movesWithGroup = isOwn || this.#groupVips.has(address) || this.#floating.has(address);
    return this.isMaster && movesWithGroup ? { address, isMasters: true } : null;
  }
}
