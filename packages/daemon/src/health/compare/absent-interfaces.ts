import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { canonicalPrefix, isLinkLocal } from '../../config/ip.ts';
import type { Absent } from '../../rules/forwarded-rules.ts';
import { addressRange, interfaceRange, intersects } from '../../rules/packet-ranges.ts';
import { bridgeNetworks, privateBridges } from './container-bridges.ts';
import type { Links, Texts } from './profile.ts';

/** Of interfaces, of their networks, and of the names in the rules. With more, no interface counts as absent. */
const linksMax = 512;

export const noneAbsent: Absent = { names: [], networks: [] };

/** `Links.networks` of this firewall. */
export function readNetworks(): Texts {
  // This list lacks the interfaces that are down or have no address.
  const addresses = new Map(Object.entries(networkInterfaces()));
  const names = readFileSync('/proc/net/dev', 'utf8').match(/[^\s:]+(?=:)/g) ?? [];
  return Object.fromEntries(
    names.map((name) => {
      const global = addresses.get(name)?.filter((it) => !isLinkLocal(it.address)) ?? [];
      return [
        name,
        [...new Set(global.flatMap((it) => canonicalPrefix(it.cidr ?? '') ?? []))].join(' '),
      ];
    }),
  );
}

/**
 * The interfaces whose rules two firewalls do not compare: those that neither has, and those that one has while the other has neither
 * the interface nor a rule for it. Such rules come and go with their interface. So do those of a private bridge.
 * The result does not depend on the order of the two.
 */
export function absentInterfaces(left: Links, right: Links): Absent {
  const sizes = [left, right].flatMap((it) => [it.named, Object.keys(it.networks), networksOf(it)]);
  if (sizes.some((it) => it.length > linksMax)) return noneAbsent;
  const [leftBridges, rightBridges] = [privateBridges(left, right), privateBridges(right, left)];
  const bridges = [...leftBridges, ...rightBridges];
  const [onlyLeft, onlyRight] = [onlyOn(left, right), onlyOn(right, left)];
  const hasOwnRules = (own: Links, other: Links): boolean =>
    matching(
      Object.keys(own.networks).filter((it) => !(it in other.networks) && !bridges.includes(it)),
      own.named,
    ).length > 0;
  // That may be one interface under two names.
  const mayBeRenamed = hasOwnRules(left, right) && hasOwnRules(right, left);
  const single = mayBeRenamed
    ? []
    : [...onlyLeft, ...onlyRight].filter((it) => !bridges.includes(it));
  const all = [left, right].flatMap((it) => [...Object.keys(it.networks), ...it.withVips]);
  const common = [...new Set(all)].filter((it) => !single.includes(it) && !bridges.includes(it));
  const networksOn = (names: string[]): string[] =>
    [left, right].flatMap((it) => networksOf(it, names));
  const networks = [
    ...networksOn(single),
    ...bridgeNetworks(left, leftBridges),
    ...bridgeNetworks(right, rightBridges),
  ];
  const taken = networks.length === 0 ? [] : networksOn(common).map(addressRange);
  const isFree = (network: string): boolean => {
    const range = addressRange(network);
    return range !== null && !taken.some((it) => it !== null && intersects(it, range));
  };
  return {
    names: [...new Set([...left.named, ...right.named])]
      .filter((it) => matching(common, [it]).length === 0)
      .sort(),
    networks: networks.filter(isFree).sort(),
  };
}

function onlyOn(own: Links, other: Links): string[] {
  const elsewhere = new Set(networksOf(other));
  const names = Object.keys(own.networks).filter((it) => !(it in other.networks));
  const expected = [...own.withVips, ...other.withVips, ...matching(names, other.named)];
  return names.filter(
    (name) => !expected.includes(name) && !networksOf(own, [name]).some((it) => elsewhere.has(it)),
  );
}

function networksOf({ networks }: Links, names = Object.keys(networks)): string[] {
  return names.flatMap((it) => (Object.hasOwn(networks, it) && networks[it]!.match(/\S+/g)) || []);
}

function matching(names: readonly string[], patterns: readonly string[]): string[] {
  const ranges = patterns.map(interfaceRange);
  return names.filter((name) => ranges.some((it) => it === null || intersects(it, [name, name])));
}
