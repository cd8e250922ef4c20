import { isLinkLocal } from '../flows/address.ts';
import type { Link, TakeoverAdditions } from './network.ts';
import { hostOf, NetworkIndex, networkOf } from './network-index.ts';

/** An interface, as one firewall describes it to another. They may have different names for it. */
export interface LinkIdentity {
  readonly name: string;
  readonly networks: readonly string[];
  /** Those that it has now. */
  readonly vips: readonly string[];
}

export interface LayoutInputs {
  readonly links: readonly Link[];
  readonly additions: TakeoverAdditions;
  /** Of all traffic groups. */
  readonly vips: readonly string[];
  /** This firewall's addresses that it has had only as MASTER. */
  readonly floating: readonly string[];
  /** By firewall: the addresses of the others. */
  readonly others: ReadonlyMap<string, readonly string[]>;
}

export interface LocalLink extends Link, LinkIdentity {
  /** The networks of its VIPs. */
  readonly virtualNetworks: readonly string[];
  /** The addresses that no other firewall has or gets. A probe from any other would attract traffic. */
  readonly sources: readonly string[];
  readonly sourceByNetwork: NetworkIndex<string>;
  readonly firewalls: { readonly id: string; readonly address: string }[];
}

/** This firewall's interfaces and addresses at one time. */
export class Layout {
  readonly links = new Map<string, LocalLink>();
  readonly additions: TakeoverAdditions;
  /** The networks of `virtual_routes`. */
  readonly virtualRoutes: ReadonlySet<string>;
  readonly #vips: ReadonlySet<string>;
  readonly #foreign: ReadonlySet<string>;
  readonly #byNetwork: NetworkIndex<LocalLink>;

  constructor({ links, additions, vips, floating, others }: LayoutInputs) {
    this.additions = additions;
    this.virtualRoutes = new Set(additions.routes.map(networkOf));
    this.#vips = new Set([...vips, ...additions.vips.keys()]);
    this.#foreign = new Set([
      ...this.#vips,
      ...[...others.values()].flat(),
      ...(additions.isOpenEnded ? floating : []),
    ]);
    for (const link of links) this.links.set(link.name, this.#describe(link));
    this.#byNetwork = new NetworkIndex(
      [...this.links.values()].flatMap((link) => link.networks.map((it) => [it, link] as const)),
    );
    for (const [id, addresses] of others) {
      for (const address of addresses) {
        const link = this.linkWith(address);
        if (link === undefined || this.sourceFor(link, address) === undefined) continue;
        if (!link.firewalls.some((it) => it.id === id)) link.firewalls.push({ id, address });
      }
    }
  }

  /** Whether it is a VIP, or another firewall has it. */
  isOfCluster(address: string): boolean {
    return this.#foreign.has(address);
  }

  /** The interface whose network has that address. */
  linkWith(address: string): LocalLink | undefined {
    return this.#byNetwork.findText(address);
  }

  /** The address from which to probe a neighbor. A request from outside its network may be ignored, which would prove nothing. */
  sourceFor(link: LocalLink, neighbor: string): string | undefined {
    if (link.kind === 'tunnel') return undefined;
    if (isLinkLocal(neighbor)) return link.sources.find((it) => it.includes(':'));
    return link.sourceByNetwork.findText(neighbor);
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
    const own = global.filter((it) => !this.isOfCluster(hostOf(it)));
    return {
      ...link,
      networks: [...new Set(global.map(networkOf))],
      vips: vips.map(hostOf),
      virtualNetworks: vips.map(networkOf),
      sources: own.map(hostOf),
      sourceByNetwork: new NetworkIndex(own.map((it) => [it, hostOf(it)])),
      firewalls: [],
    };
  }
}
