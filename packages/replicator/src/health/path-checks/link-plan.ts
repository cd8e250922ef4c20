import { isLinkLocal } from '../../base/address.ts';
import type { Layout } from './layout.ts';
import type { PlannedLink } from './messages.ts';
import type { Neighbor, NetworkTables, NextHop } from './network.ts';

/** On one interface. */
export const gatewaysMax = 4;
const hostsMax = 3;
const linksMax = 1_024;

export interface PlanInputs {
  readonly layout: Layout;
  readonly tables: NetworkTables;
  /** Of the sessions. */
  readonly usedHops: readonly NextHop[];
  /** The hosts of the last plan that are still there. The kernel forgets them when the interface fails. */
  readonly keptHosts: readonly Neighbor[];
}

/** Chooses the interfaces to check, and a few neighbors on each. It is a pure function. */
export function planLinks({ layout, tables, usedHops, keptHosts }: PlanInputs): PlannedLink[] {
  const used = new Set(usedHops.map((it) => it.link));
  const defaultHops = tables.routes.flatMap((it) => (it.network.endsWith('/0') ? it.hops : []));
  const gatewaysOn = byLink(
    [...defaultHops, ...usedHops].flatMap(({ link, gateway }) =>
      gateway === null ? [] : { link, address: gateway },
    ),
    layout,
  );
  // A link-local address may be another firewall's.
  const hostsOn = byLink(
    [...keptHosts, ...tables.neighbors.filter((it) => !isLinkLocal(it.address))],
    layout,
  );
  return [...layout.links.values()]
    .filter((it) => used.has(it.name) || it.hasGroupVip)
    .slice(0, linksMax)
    .map(({ name, networks, vips }) => {
      const gateways = [...(gatewaysOn.get(name) ?? [])].slice(0, gatewaysMax).sort();
      const hosts = [...(hostsOn.get(name) ?? [])].filter((it) => !gateways.includes(it));
      return { name, networks, vips, gateways, hosts: hosts.slice(0, hostsMax) };
    });
}

function byLink(neighbors: readonly Neighbor[], layout: Layout): Map<string, Set<string>> {
  const found = new Map<string, Set<string>>();
  for (const { link, address } of neighbors) {
    if (!layout.isOfCluster(address))
      found.set(link, (found.get(link) ?? new Set<string>()).add(address));
  }
  return found;
}
