import type { AddressMonitor } from '@raftwall/netlink';
import type { Link } from '@raftwall/replicator';
import { SIGNAL_INTERFACE } from '../kernel/route-signals.ts';

type KernelLink = ReturnType<AddressMonitor['links']>[number];

/** These are on the same wire as their parent. */
const sameWireTypes: readonly (string | undefined)[] = ['macvlan', 'ipvlan'];
/** Tunnels that carry Ethernet. The others have no ARP. */
const tunnelTypes: readonly (string | undefined)[] = [
  'vxlan',
  'geneve',
  'gretap',
  'ip6gretap',
  'tun',
];

export interface HostLink extends Link {
  readonly index: number;
  /** Also of the macvlans on it. */
  readonly indexes: number[];
  readonly mtu: number;
  readonly addresses: string[];
  readonly macs: Map<string, string>;
  /** By address: the index of the interface that has it. */
  readonly senders: Map<string, number>;
}

/** The interfaces at one time. A macvlan or ipvlan counts as its parent. */
export class HostLinks {
  readonly all: readonly HostLink[];
  readonly byName = new Map<string, HostLink>();
  readonly byIndex = new Map<number, HostLink>();

  constructor(monitor: Pick<AddressMonitor, 'links' | 'current'>) {
    const links = new Map(monitor.links().map((it) => [it.index, it]));
    for (const link of links.values()) {
      const wire = (sameWireTypes.includes(link.type) && links.get(link.parentIndex)) || link;
      if (wire.name === SIGNAL_INTERFACE) continue;
      const described = this.byName.get(wire.name) ?? describe(wire, portOf(wire, links));
      described.indexes.push(link.index);
      this.byName.set(wire.name, described);
      this.byIndex.set(link.index, described);
    }
    for (const { address, prefixLength, interfaceIndex, scope } of monitor.current()) {
      const [link, mac] = [this.byIndex.get(interfaceIndex), links.get(interfaceIndex)?.mac];
      if (link === undefined || scope === 'host') continue;
      link.addresses.push(`${address}/${prefixLength}`);
      if (!mac || scope === 'link') continue;
      link.macs.set(address, mac);
      link.senders.set(address, interfaceIndex);
    }
    this.all = [...this.byName.values()];
  }
}

/** A VLAN leaves through its parent. So does a bridge that has a VLAN as a port, as on a host with one bridge for each network. */
function portOf(link: KernelLink, links: ReadonlyMap<number, KernelLink>): string {
  const isVlanPort = (it: KernelLink): boolean =>
    it.bridgeIndex === link.index && it.type === 'vlan';
  let lower: KernelLink | undefined;
  if (link.type === 'vlan') lower = links.get(link.parentIndex);
  if (link.type === 'bridge') lower = [...links.values()].find(isVlanPort);
  return lower === undefined ? link.name : portOf(lower, links);
}

function describe(link: KernelLink, port: string): HostLink {
  const { name, index, mtu = 0, up, mac, type } = link;
  const hasNeighbors = link.hasNeighbors && mac !== null;
  return {
    name,
    port,
    index,
    indexes: [],
    mtu,
    isUp: up,
    hasNeighbors,
    isTunnel: !hasNeighbors || tunnelTypes.includes(type),
    addresses: [],
    macs: new Map(),
    senders: new Map(),
  };
}
