import type { AddressMonitor } from '@raftwall/netlink';
import type { Link } from '@raftwall/replicator';
import { SIGNAL_INTERFACE } from '../kernel/route-signals.ts';

type KernelLink = ReturnType<AddressMonitor['links']>[number];

export interface HostLink extends Link {
  readonly index: number;
  readonly mtu: number;
  readonly addresses: string[];
}

/** The interface that has an address. Probes from that address leave with its MAC address. */
export interface Sender {
  readonly interfaceIndex: number;
  readonly sourceMac: Uint8Array;
}

/** The interfaces at one time. A macvlan or ipvlan is on the same wire as its parent, so it counts as that. */
export class HostLinks {
  readonly all: readonly HostLink[];
  readonly byName = new Map<string, HostLink>();
  readonly byIndex = new Map<number, HostLink>();
  /** By `LINK ADDRESS`. */
  readonly senders = new Map<string, Sender>();

  constructor(monitor: Pick<AddressMonitor, 'links' | 'current'>) {
    const links = new Map(monitor.links().map((it) => [it.index, it]));
    for (const link of links.values()) {
      const isStacked = link.type === 'macvlan' || link.type === 'ipvlan';
      const wire = (isStacked && links.get(link.parentIndex)) || link;
      if (wire.name === SIGNAL_INTERFACE) continue;
      const described = this.byName.get(wire.name) ?? describe(wire);
      this.byName.set(wire.name, described);
      this.byIndex.set(link.index, described);
    }
    for (const { address, prefixLength, interfaceIndex, scope } of monitor.current()) {
      const [link, mac] = [this.byIndex.get(interfaceIndex), links.get(interfaceIndex)?.mac];
      if (link === undefined || scope === 'host') continue;
      link.addresses.push(`${address}/${prefixLength}`);
      if (!mac) continue;
      const sourceMac = Buffer.from(mac.replaceAll(':', ''), 'hex');
      this.senders.set(`${link.name} ${address}`, { interfaceIndex, sourceMac });
    }
    this.all = [...this.byName.values()];
  }
}

function describe({ name, index, mtu = 0, up, hasNeighbors, mac, type }: KernelLink): HostLink {
  const wired = type === 'bridge' ? 'bridge' : 'ethernet';
  return {
    name,
    index,
    mtu,
    isUp: up,
    kind: hasNeighbors && mac !== null ? wired : 'tunnel',
    addresses: [],
  };
}
