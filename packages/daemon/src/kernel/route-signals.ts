import { networkInterfaces } from 'node:os';
import { SignalLink } from '@raftwall/netlink';
import type { RouteSignals, RouteSink, RoutingStatus } from '@raftwall/replicator';
import type { RoutingOptions } from '../config/routing-options.ts';
import type { Logger } from '../runtime/logger.ts';

export const SIGNAL_INTERFACE = 'raftwall0';

const leaseSeconds = 3;
const renewMs = 1_000;
const routerCheckMs = 200;

/** The best first. The configurations of routing daemons have these addresses, so they never change. */
const signalTable = [
  ['active', 'active', '169.254.76.1/30', 'fd72:6166:7477::1/126'],
  ['ready', 'ready', '169.254.76.5/30', 'fd72:6166:7477::5/126'],
  ['wasReady', 'was-ready', '169.254.76.9/30', 'fd72:6166:7477::9/126'],
  ['withdrawn', 'withdrawn', '169.254.76.13/30', 'fd72:6166:7477::d/126'],
] as const;

const noLeases = { active: false, ready: false, wasReady: false };

/** Shows each signal as an address of an interface. All but `withdrawn` expire unless the main loop renews them (ADR 17). */
export class AddressSignals implements RouteSink {
  readonly withdrawMs: number;
  readonly #routers: readonly string[];
  readonly #logger: Logger;
  readonly #link = new SignalLink(SIGNAL_INTERFACE);
  #signals: RouteSignals = { ...noLeases, withdrawn: true };
  #status: RoutingStatus = { announces: 'last-resort', missingRouters: [], error: null };
  #written = { signals: '', atMs: 0 };
  #timer: NodeJS.Timeout | undefined;
  #updating: Promise<void> | null = null;

  constructor({ routers, withdrawMs }: RoutingOptions, logger: Logger) {
    this.withdrawMs = withdrawMs;
    this.#routers = routers;
    this.#logger = logger;
  }

  get signals(): RouteSignals {
    return this.#signals;
  }

  get status(): RoutingStatus {
    return this.#status;
  }

  /** The interface is missing after a boot, when the kernel has no flows. @throws {Error} If it cannot be created. */
  async start(): Promise<void> {
    const isNew = await this.#link.raise().catch((cause: Error) => {
      const remedy = 'raftwalld needs CAP_NET_ADMIN, and the kernel module dummy or bridge.';
      throw new Error(`The section routing cannot work here: ${cause.message}. ${remedy}`);
    });
    const present = networkInterfaces()[SIGNAL_INTERFACE] ?? [];
    const withdrawn = isNew || present.some(({ cidr }) => cidr === signalTable[3][2]);
    this.#signals = { ...noLeases, withdrawn };
    await this.#update();
    this.#timer = setInterval(() => this.#update(), routerCheckMs);
  }

  set(signals: RouteSignals): void {
    this.#signals = signals;
    if (this.#timer !== undefined) void this.#update();
  }

  async stop(): Promise<void> {
    const isStarted = this.#timer !== undefined;
    clearInterval(this.#timer);
    this.#timer = undefined;
    await this.#updating;
    this.#signals = { ...this.#signals, ...noLeases };
    if (isStarted) await this.#update();
    this.#link.close();
  }

  /** A change during an update waits for the next one. */
  #update(): Promise<void> {
    this.#updating ??= this.#apply()
      .catch(({ message }: Error) => this.#report({ ...this.#status, error: message }))
      .finally(() => {
        this.#updating = null;
      });
    return this.#updating;
  }

  async #apply(): Promise<void> {
    const missingRouters: string[] = [];
    for (const router of this.#routers) {
      if (!(await this.#link.hasHostRoute(router))) missingRouters.push(router);
    }
    const signals = missingRouters.length === 0 ? this.#signals : { ...this.#signals, ...noLeases };
    const written = { signals: JSON.stringify(signals), atMs: performance.now() };
    if (written.signals !== this.#written.signals || written.atMs >= this.#written.atMs + renewMs) {
      await this.#write(signals);
      this.#written = written;
    }
    const announces = signalTable.find(([name]) => signals[name])?.[1] ?? 'last-resort';
    this.#report({ announces, missingRouters, error: null });
  }

  /** In this order, the routers see no other preference between the old and the new one. */
  async #write(signals: RouteSignals): Promise<void> {
    await this.#link.raise();
    for (const [name, , ...prefixes] of signalTable) {
      const lifetime = name === 'withdrawn' ? null : leaseSeconds;
      if (signals[name]) for (const prefix of prefixes) await this.#link.add(prefix, lifetime);
    }
    for (const [name, , ...prefixes] of signalTable.toReversed()) {
      if (!signals[name]) for (const prefix of prefixes) await this.#link.remove(prefix);
    }
  }

  #report(status: RoutingStatus): void {
    const { announces, missingRouters, error } = status;
    const before = this.#status;
    this.#status = status;
    if (error !== null && error !== before.error) {
      this.#logger.error({ error }, `Could not signal to the routing daemon: ${error}`);
    }
    for (const router of missingRouters.filter((it) => !before.missingRouters.includes(it))) {
      const text = `There is no host route to the router ${router}, so this firewall attracts no traffic`;
      this.#logger.warn({ router }, text);
    }
    if (announces !== before.announces) {
      this.#logger.info({ announces }, `The signal to the routing daemon is ${announces}`);
    }
  }
}
