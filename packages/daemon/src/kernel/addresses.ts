import type { AddressSource } from '@raftwall/keepalived';
import { AddressMonitor } from '@raftwall/netlink';
import { SIGNAL_INTERFACE } from './route-signals.ts';

/** A virtual IP, and its interface if the configuration names one. */
interface PlacedVip {
  readonly address: string;
  readonly device: string | null;
}

/** The addresses of this node that others could mean: not those of loopback and link scope, nor the signals to a routing daemon. */
export class LocalAddresses {
  readonly #monitor: AddressMonitor;
  readonly #listeners = new Set<() => void>();

  constructor(onFailure: (error: Error) => void) {
    this.#monitor = new AddressMonitor(
      {},
      {
        onChange: () => {
          for (const listener of this.#listeners) listener();
        },
        onFailure,
      },
    );
  }

  get monitor(): AddressMonitor {
    return this.#monitor;
  }

  current(): readonly string[] {
    return this.#monitor
      .current()
      .filter(
        ({ scope, interfaceName }) => scope === 'global' && interfaceName !== SIGNAL_INTERFACE,
      )
      .map(({ address }) => address);
  }

  creationTimes(): ReadonlyMap<string, number> {
    return this.#monitor.creationTimes();
  }

  interfaces(): ReadonlyMap<string, string> {
    return new Map(this.#monitor.current().map((it) => [it.address, it.interfaceName]));
  }

  /**
   * Those of a traffic group's virtual IPs whose presence shows that this node is MASTER, of any scope.
   * - A link-local one counts only on its own interface, or on keepalived's virtual MAC interface above it.
   * - One on a loopback or dummy interface may be a NAT address that all firewalls have. It counts only together with all the others.
   */
  virtual(vips: readonly PlacedVip[]): AddressSource {
    const devices = new Map<string, (string | null)[]>();
    for (const { address, device } of vips) {
      devices.set(address, [...(devices.get(address) ?? []), device]);
    }
    const current = (): readonly string[] => {
      const found = this.#monitor.current().flatMap(({ address, scope, ...link }) => {
        const { hasNeighbors, parent } = this.#monitor.linkOf(link.interfaceIndex);
        const isPlace = (device: string | null): boolean =>
          scope !== 'link' || [null, link.interfaceName, parent].includes(device);
        return devices.get(address)?.some(isPlace) ? { address, hasNeighbors } : [];
      });
      const hasAll = new Set(found.map(({ address }) => address)).size === devices.size;
      return found.filter(({ hasNeighbors }) => hasNeighbors || hasAll).map((it) => it.address);
    };
    return { current, onChange: (listener) => this.onChange(listener) };
  }

  /** Returns the way to stop listening. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  stop(): Promise<void> {
    return this.#monitor.stop();
  }
}
