import { isDeepStrictEqual } from 'node:util';
import type { VirtualAddress } from '@raftwall/keepalived/conf';
import { listLinks } from '@raftwall/netlink/internal';
import { canonicalPrefix, isLinkLocal } from '../../config/ip.ts';
import type { RulesetTexts } from '../../rules/rule-lines.ts';
import { containerBridgesOf } from './container-bridges.ts';
import { type NamedFirewall, namingOf } from './interface-matching.ts';
import { InterfaceNames } from './interface-names.ts';
import { type OwnInterfaces, type Profile, WILDCARDS_MAX } from './profile.ts';

const wildcard = / -[io] (\S+)\+|"([^"\s\\]+)\*"/g;

/** The wildcards for interfaces in the listings of nft and iptables. */
export function wildcardsOf({ nft, saved }: RulesetTexts): string[] {
  const stems = [nft, ...Object.values(saved)].flatMap((text) =>
    Array.from(text.matchAll(wildcard), ([, ofIptables, ofNft]) => ofIptables ?? ofNft),
  );
  return [...new Set(stems)]
    .sort()
    .slice(0, WILDCARDS_MAX)
    .map((it) => `${it}*`);
}

/** Keeps the names current under which this firewall offers its interfaces for comparison. */
export class NamingWatch {
  /** It stays the same object until the naming changes. */
  names: InterfaceNames = new InterfaceNames();
  #own: OwnInterfaces = { places: {}, wildcards: [] };
  #networks = new Map<string, readonly string[]>();
  /** What the wildcards were read from. */
  #texts: RulesetTexts | null = null;
  #inputs: readonly unknown[] = [];

  get current(): NonNullable<Profile['naming']> {
    return { ...this.#own, digest: this.names.naming.digest };
  }

  /** After a change of the interfaces, the VIPs or the rules. */
  read(vips: readonly VirtualAddress[], texts: RulesetTexts): void {
    this.#readNetworks();
    const places = new Map(Array.from(this.#networks, ([name, it]) => [name, [...it]]));
    for (const { address, device } of vips) {
      if (device && !isLinkLocal(address))
        places.set(device, [...(places.get(device) ?? []), address]);
    }
    const joined = Array.from(places, ([name, it]) => [name, it.join(' ')]);
    const wildcards = texts === this.#texts ? this.#own.wildcards : wildcardsOf(texts);
    this.#own = { places: Object.fromEntries(joined), wildcards };
    this.#texts = texts;
  }

  /** Alone, a firewall keeps its last names, which fit the last profiles of the others. */
  match(id: string, peers: readonly NamedFirewall[]): void {
    const inputs = [this.#own, peers];
    if (peers.length === 0 || isDeepStrictEqual(inputs, this.#inputs)) return;
    this.#inputs = inputs;
    const naming = namingOf([{ ...this.#own, id }, ...peers]);
    if (naming.digest !== this.names.naming.digest) this.names = new InterfaceNames(naming, id);
  }

  /** An interface can lose its addresses with its carrier or its lease. It keeps its networks until another one has them. */
  #readNetworks(): void {
    const links = listLinks();
    const bridges = containerBridgesOf(links);
    const networksOf = (addresses: readonly string[]): string[] => [
      ...new Set(addresses.flatMap((it) => canonicalPrefix(it) ?? [])),
    ];
    const used = new Set(links.flatMap(({ addresses }) => networksOf(addresses)));
    const before = this.#networks;
    this.#networks = new Map();
    for (const { name, addresses } of links.filter((it) => !Object.hasOwn(bridges, it.name))) {
      const former = before.get(name)?.filter((it) => !used.has(it)) ?? [];
      const networks = addresses.length > 0 ? networksOf(addresses) : former;
      if (networks.length > 0) this.#networks.set(name, networks);
    }
  }
}
