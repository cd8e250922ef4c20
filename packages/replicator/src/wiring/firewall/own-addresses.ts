import type { AddressSource, Clock } from '../../base/ports.ts';
import type { ClusterState } from '../../cluster/log/cluster-state.ts';
import type { FirewallAddresses } from '../../cluster/members/address-roles.ts';

export interface OwnAddressesOptions {
  readonly node: string;
  readonly virtualAddresses: () => readonly string[];
}

export interface OwnAddressesDependencies {
  readonly addresses: AddressSource;
  readonly state: ClusterState;
  readonly clock: Clock;
  /** Whether this node shows any sign of MASTER, in any traffic group. */
  readonly isMastering: () => boolean;
  readonly declaredVips?: () => readonly string[];
}

/** keepalived adds and removes the addresses of a sync group one by one, and reports the state afterwards. */
const fixedAfterMs = 2_000;

/**
 * This firewall's addresses, and which of them float. An address is fixed once the node has had it as a standby. Until then it may be a
 * virtual IP that a reload of keepalived added, and flows with NAT to it are replicated.
 */
export class OwnAddresses {
  readonly #options: OwnAddressesOptions;
  readonly #dependencies: OwnAddressesDependencies;
  /** By address: since when the node has had it as a standby. Infinite while it is MASTER. */
  readonly #floatingSinceMs = new Map<string, number>();
  /** Addresses that the node had when it started as MASTER. They count as fixed unless keepalived.conf or the log shows otherwise. */
  readonly #presumedFixed: Set<string>;
  #current: Required<FirewallAddresses>;

  constructor(options: OwnAddressesOptions, dependencies: OwnAddressesDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.#current = { ...this.#read(), floating: [] };
    this.#presumedFixed = new Set(dependencies.isMastering() ? this.#current.addresses : []);
  }

  /** The addresses are sorted. The object is replaced when anything in it changes. */
  get current(): Required<FirewallAddresses> {
    return this.#current;
  }

  /** Whether time, VRRP or the log may still change which addresses float. */
  get isSettling(): boolean {
    return this.#floatingSinceMs.size + this.#presumedFixed.size > 0;
  }

  /** Call it when the addresses change, and regularly while `isSettling`. */
  check(): void {
    const { clock, isMastering } = this.#dependencies;
    const { addresses, interfaces } = this.#read();
    const [before, present] = [new Set(this.#current.addresses), new Set(addresses)];
    const added = addresses.filter((address) => !before.has(address));
    const since = this.#floatingSinceMs;
    for (const address of [...added, ...this.#knownFloating()]) {
      this.#presumedFixed.delete(address);
      since.set(address, Number.POSITIVE_INFINITY);
    }
    const [nowMs, isMaster] = [clock.nowMs(), isMastering()];
    if (!isMaster) this.#presumedFixed.clear();
    for (const [address, sinceMs] of since) {
      if (isMaster && present.has(address)) since.set(address, Number.POSITIVE_INFINITY);
      else if (!present.has(address) || nowMs - sinceMs >= fixedAfterMs) since.delete(address);
      else since.set(address, Math.min(sinceMs, nowMs));
    }
    const next = { addresses, interfaces, floating: [...since.keys()].sort() };
    if (JSON.stringify(next) !== JSON.stringify(this.#current)) this.#current = next;
  }

  /** Of the addresses presumed fixed: those of keepalived.conf, those that any member announced as floating, and those added while the daemon was down. */
  #knownFloating(): readonly string[] {
    if (this.#presumedFixed.size === 0) return [];
    const { state, declaredVips = () => [] } = this.#dependencies;
    const floating = new Set([...declaredVips(), ...state.members().flatMap((it) => it.floating)]);
    const announced = new Set(state.member(this.#options.node)?.addresses);
    const isNew = (address: string): boolean => announced.size > 0 && !announced.has(address);
    return [...this.#presumedFixed].filter((address) => floating.has(address) || isNew(address));
  }

  #read(): Omit<Required<FirewallAddresses>, 'floating'> {
    const virtual = new Set(this.#options.virtualAddresses());
    const all = new Set(this.#dependencies.addresses.current());
    const addresses = [...all].filter((address) => !virtual.has(address)).sort();
    const names = this.#dependencies.addresses.interfaces();
    return { addresses, interfaces: addresses.map((address) => names.get(address) ?? '') };
  }
}
