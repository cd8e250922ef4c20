import { listLinks } from '@raftwall/netlink/internal';
import type { LocalAddresses } from '../kernel/addresses.ts';
import type { EventStore } from './event-store.ts';

/** Records when a port goes down or comes up, also one that neither VRRP nor the path checks watch. */
export class LinkEvents {
  readonly #store: EventStore;
  readonly #addresses: LocalAddresses;
  /** By index, as `ip link add` takes them. */
  #kinds = new Map<number, string>();
  /** By index. */
  #ports = new Map<number, { readonly name: string; isUp: boolean }>();
  #checkedVersion = -1;

  constructor(store: EventStore, addresses: LocalAddresses) {
    this.#store = store;
    this.#addresses = addresses;
    this.check();
    addresses.onChange(() => this.#compare());
  }

  /**
   * Finds the ports: hardware, and in a container each veth that has had an address. VLANs, bonds and bridges follow their ports.
   * Never throws.
   */
  check(): void {
    const { monitor } = this.#addresses;
    if (monitor.version === this.#checkedVersion) return;
    const links = monitor.links();
    if (links.some(({ index }) => !this.#kinds.has(index)) && !this.#listKinds()) return;
    this.#checkedVersion = monitor.version;
    const addressed = new Set(
      monitor.current().flatMap((it) => (it.scope === 'global' ? it.interfaceIndex : [])),
    );
    const ports = links.filter(({ index, name }) => {
      const kind = this.#kinds.get(index);
      if (kind === 'veth') return addressed.has(index) || this.#ports.has(index);
      return kind === '' && name !== 'lo';
    });
    this.#ports = new Map(ports.map(({ index, name, up }) => [index, { name, isUp: up }]));
  }

  /** @returns false if the listing has failed; the next check repeats it */
  #listKinds(): boolean {
    try {
      this.#kinds = new Map(listLinks().map(({ index, kind }) => [index, kind]));
      return true;
    } catch {
      return false;
    }
  }

  #compare(): void {
    const { node } = this.#store;
    for (const port of this.#ports.values()) {
      const { name } = port;
      const isUp = this.#addresses.monitor.isLinkUp(name);
      if (isUp === port.isUp) continue;
      port.isUp = isUp;
      this.#store.add({
        kind: 'link',
        topic: name,
        severity: isUp ? 'info' : 'warning',
        message: `${name} of ${node} ${isUp ? 'came up' : 'lost its carrier, or was set down'}.`,
        details: { interface: name, up: isUp },
      });
    }
  }
}
