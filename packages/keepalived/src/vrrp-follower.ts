import { EventEmitter } from 'node:events';
import { AddressSet } from './address-set.ts';
import type { KeepalivedMetrics } from './metrics.ts';
import { checkFollowerOptions, type VrrpFollowerOptions } from './options.ts';
import type { VrrpLineSource } from './vrrp-fifo.ts';
import type { VrrpLine, VrrpLineState } from './vrrp-line.ts';

/** This node's VRRP state. It is `UNKNOWN` until a FIFO line or the VIPs show it. */
export type VrrpState = VrrpLineState | 'UNKNOWN';

/** The VRRP state at one moment. */
export interface VrrpReading {
  readonly state: VrrpState;
  /** True from the first sign of MASTER on: the state, any instance of the group, or a virtual
   * address on this node. It may be true while `state` is still BACKUP. */
  readonly mastering: boolean;
}

/** The addresses of this node, all interfaces together. */
export interface AddressSource {
  /** @returns the addresses that the node has now, with or without prefix lengths */
  current(): readonly string[];
  /** @returns a function that ends the subscription */
  onChange(callback: () => void): () => void;
}

/** What {@link VrrpFollower} is given. */
export interface VrrpFollowerDependencies {
  readonly lines: VrrpLineSource;
  /** null where addresses cannot be watched: then the FIFO alone decides. */
  readonly addresses: AddressSource | null;
  readonly metrics?: KeepalivedMetrics | null;
}

/** Events of {@link VrrpFollower}. */
export interface VrrpFollowerEvents {
  change: [reading: VrrpReading, before: VrrpReading];
}

/**
 * Follows one VRRP group or instance. FIFO lines are only hints: keepalived drops them when the FIFO is full,
 * and does not repeat them when the reader restarts. So the state is that of the newest line, unless
 * the VIPs contradict it for longer than `settleMs`. Then the VIPs decide. A line
 * alone does not end MASTER while an address is here: keepalived removes it first.
 */
export class VrrpFollower extends EventEmitter<VrrpFollowerEvents> {
  readonly #options: Required<VrrpFollowerOptions>;
  readonly #dependencies: VrrpFollowerDependencies;
  #virtual: AddressSet;
  readonly #masterInstances = new Set<string>();
  readonly #onLine = (line: VrrpLine): void => this.#takeLine(line);
  #said: VrrpLineState | null = null;
  #overruled = false;
  #reading: VrrpReading = { state: 'UNKNOWN', mastering: false };
  #settling: NodeJS.Timeout | null = null;
  /** Runs while an instance has reported MASTER, but neither the group nor a VIP confirms that. */
  #hinting: NodeJS.Timeout | null = null;
  #unsubscribe: (() => void) | null = null;

  /** @throws {VrrpOptionsError} If an option is not allowed. */
  constructor(options: VrrpFollowerOptions, dependencies: VrrpFollowerDependencies) {
    super();
    this.#options = checkFollowerOptions(options);
    this.#dependencies = dependencies;
    this.#virtual = new AddressSet(this.#options.virtualAddresses);
  }

  get state(): VrrpState {
    return this.#reading.state;
  }

  get mastering(): boolean {
    return this.#reading.mastering;
  }

  /** Starts following. When it returns, the state is already that which the VIPs show. */
  start(): void {
    if (this.#unsubscribe !== null) return;
    this.#dependencies.lines.on('line', this.#onLine);
    const update = (): void => this.#update();
    this.#unsubscribe = this.#dependencies.addresses?.onChange(update) ?? (() => undefined);
    this.#update();
  }

  /** Replaces the VIPs whose presence shows that this node is MASTER. */
  setVirtualAddresses(addresses: readonly string[]): void {
    this.#virtual = new AddressSet(addresses);
    this.#update();
  }

  /** Stops following; the reading stays what it was. */
  stop(): void {
    this.#dependencies.lines.off('line', this.#onLine);
    this.#unsubscribe?.();
    this.#unsubscribe = null;
    this.#stopSettling();
    this.#stopHinting();
  }

  #takeLine({ subject, name, state }: VrrpLine): void {
    if (state === null) return;
    const { instance } = this.#options;
    if ('instance' in instance) {
      if (subject === 'INSTANCE' && name === instance.instance) this.#takeState(state);
    } else if (subject === 'GROUP') {
      if (name !== instance.group) return;
      if (state !== 'MASTER') this.#masterInstances.clear();
      this.#takeState(state);
    } else {
      if (instance.instances?.includes(name) === false) return;
      if (state === 'MASTER') this.#masterInstances.add(name);
      else this.#masterInstances.delete(name);
      this.#update();
    }
  }

  /** A new line counts again, even if the VIPs have overruled the previous one. */
  #takeState(state: VrrpLineState): void {
    this.#said = state;
    this.#overruled = false;
    this.#stopSettling();
    this.#update();
  }

  #update(): void {
    const present = this.#addressPresent();
    const contradicted =
      present !== null && this.#said !== null && present !== (this.#said === 'MASTER');
    if (!contradicted) {
      this.#overruled = false;
      this.#stopSettling();
    } else if (!this.#overruled) this.#settle();
    const state = this.#decide(present);
    const isConfirmed = state === 'MASTER' || present === true;
    const isHinted = !isConfirmed && this.#masterInstances.size > 0;
    if (isHinted) this.#hint();
    else this.#stopHinting();
    this.#move({ state, mastering: isConfirmed || isHinted });
  }

  #decide(present: boolean | null): VrrpState {
    if (this.#said === null) {
      if (present === null) return 'UNKNOWN';
      return present ? 'MASTER' : 'BACKUP';
    }
    if (this.#overruled) return present === true ? 'MASTER' : 'BACKUP';
    return present === true && this.#reading.state === 'MASTER' ? 'MASTER' : this.#said;
  }

  /** @returns whether this node has a VIP; null if no VIP is known, or addresses cannot be watched */
  #addressPresent(): boolean | null {
    const { addresses } = this.#dependencies;
    if (addresses === null || this.#virtual.size === 0) return null;
    return this.#virtual.hasAny(addresses.current());
  }

  #settle(): void {
    if (this.#settling !== null) return;
    this.#settling = setTimeout(() => {
      this.#settling = null;
      this.#overruled = true;
      // Lines of instances are as stale as that of the group.
      this.#masterInstances.clear();
      this.#dependencies.metrics?.contradictionsTotal.inc();
      this.#update();
    }, this.#options.settleMs);
  }

  /** If neither the group nor a VIP confirms an instance's MASTER in time, it is not in the group, or its next line was lost. */
  #hint(): void {
    this.#hinting ??= setTimeout(() => {
      this.#hinting = null;
      this.#masterInstances.clear();
      this.#update();
    }, this.#options.settleMs);
  }

  #stopHinting(): void {
    if (this.#hinting !== null) clearTimeout(this.#hinting);
    this.#hinting = null;
  }

  #stopSettling(): void {
    if (this.#settling !== null) clearTimeout(this.#settling);
    this.#settling = null;
  }

  #move(reading: VrrpReading): void {
    const before = this.#reading;
    if (reading.state === before.state && reading.mastering === before.mastering) return;
    this.#reading = reading;
    this.emit('change', reading, before);
  }
}
