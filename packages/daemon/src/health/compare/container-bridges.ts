import type { listLinks } from '@raftwall/netlink/internal';
import { canonicalPrefix } from '../../config/ip.ts';
import type { Links, Texts } from './profile.ts';

/** `Links.bridges` of this firewall. */
export function containerBridgesOf(links: ReturnType<typeof listLinks>): Texts {
  const withUplink = new Set(
    links.filter(({ kind }) => kind !== 'veth').map((it) => it.masterIndex),
  );
  return Object.fromEntries(
    links
      .filter((it) => it.kind === 'bridge' && it.addresses.length > 0 && !withUplink.has(it.index))
      .map(({ name, addresses }) => [name, addresses.join(' ')]),
  );
}

/** The prefixes of the addresses on these bridges. */
export function bridgeNetworks(links: Links, names: readonly string[]): string[] {
  return addressesOf(links, names).flatMap((it) => canonicalPrefix(it) ?? []);
}

/** The bridges whose containers fail together with their firewall, and for which the other one needs no rules. */
export function privateBridges(own: Links, other: Links): string[] {
  const expected = [
    ...Object.keys(other.networks),
    ...other.named,
    ...other.withVips,
    ...own.withVips,
  ];
  const otherAddresses = addressesOf(other, Object.keys(other.bridges));
  const otherNetworks = Object.values(other.networks).flatMap((it) => it.split(' '));
  // Two firewalls on one link have different addresses in its network.
  const isShared = (address: string): boolean =>
    otherNetworks.includes(canonicalPrefix(address) ?? address) &&
    !otherAddresses.includes(address);
  return Object.keys(own.bridges).filter(
    (name) => !expected.includes(name) && !addressesOf(own, [name]).some(isShared),
  );
}

function addressesOf({ bridges }: Links, names: readonly string[]): string[] {
  return names.flatMap((it) => bridges?.[it]?.split(' ') ?? []);
}
