import type { Connection } from './connection.ts';
import type { Host } from './sim-host.ts';
import type { Site } from './site.ts';
import { groupNameOf } from './site-plan.ts';

interface Activation {
  readonly group: string;
  readonly node: string;
  readonly atMs: number;
}

/** The invariant that a closed connection does not come back, as far as a node can know that it was closed. */
export class NoReturn {
  readonly #site: Site;
  readonly #activations: Activation[] = [];
  /** By group: the activation since which one node has been active and has had the VIP. */
  readonly #tenures = new Map<string, Activation>();
  readonly #promoted = new Set<string>();
  readonly #restoredAtMs = new Map<Host, number>();
  /** The closed connections that the log has deleted, and whether any kernel had missed the close by then. */
  readonly #deleted = new Map<Connection, boolean>();

  /** With the node that has logged each. */
  readonly #logged = new Map<Connection, string>();

  constructor(site: Site) {
    this.#site = site;
  }

  onActivation(group: string, node: string): void {
    const activation = { group, node, atMs: this.#site.world.nowMs };
    this.#activations.push(activation);
    const continues = this.#promoted.delete(group) && this.#tenures.get(group)?.node === node;
    if (!continues) this.#tenures.set(group, activation);
  }

  /** The active node has written, so its kernel is authoritative. */
  onPromoted(group: string): void {
    this.#promoted.add(group);
  }

  onVipLost({ id }: Host, group: string): void {
    if (this.#tenures.get(group)?.node === id) this.#tenures.delete(group);
  }

  onSnapshot(host: Host): void {
    this.#restoredAtMs.set(host, host.world.nowMs);
  }

  onLogDelete(connection: Connection): void {
    const { clients, machines } = this.#site;
    if (clients.closed.get(connection)?.isSplit !== false || this.#deleted.has(connection)) return;
    const isMissed = machines.some(({ conntrack }) => connection.entryIn(conntrack));
    this.#deleted.set(connection, isMissed);
  }

  /** A member that lags behind the log has injected the connection, so its kernel has missed the close. */
  onStaleCreate(connection: Connection): void {
    if (this.#deleted.has(connection)) this.#deleted.set(connection, true);
  }

  onLogCreate(node: string, connection: Connection): void {
    this.#logged.set(connection, node);
    if (this.#deleted.get(connection) !== false) return;
    this.#site.world.fail(
      `no return: ${node} logs ${connection}, which was closed in every kernel`,
    );
  }

  /** Checks the kernel that saw the connection close and has the VIP. */
  onCreated(host: Host, connection: Connection): void {
    const { clients, world } = this.#site;
    const close = clients.closed.get(connection);
    const hasVip = host.instances[connection.endpoint.group]!.hasVip;
    if (close?.conntrack !== host.conntrack || close.isSplit || !hasVip) return;
    // A kernel that has missed the close may hand the flow over, or become authoritative. The log may know it by an earlier use of its tuple.
    if ([...this.#deleted].some(([{ key }, isMissed]) => isMissed && key === connection.key))
      return;
    // So may one that has an early copy of a connection that was never committed.
    const isCopied = this.#site.machines.some(
      (it) => it !== host && connection.entryIn(it.conntrack),
    );
    if (isCopied && !this.#logged.has(connection)) return;
    // Or one that has logged it for this MASTER, and has missed the close.
    const isOwn = clients.openers.get(connection) === this.#site.machine(host.id).daemon;
    if (isCopied && isOwn && this.#logged.get(connection) !== host.id) return;
    const group = groupNameOf(connection.endpoint.group);
    const later = this.#activations.filter(({ atMs }) => atMs > close.atMs);
    if (later.some((it) => it.group === group && it.node !== host.id)) return;
    // A snapshot may hide which node was active meanwhile, or that the log has had a flow that a former MASTER hands over.
    const holders = this.#site.machines.filter(({ conntrack }) => connection.entryIn(conntrack));
    if ([host, ...holders].some((it) => (this.#restoredAtMs.get(it) ?? 0) > close.atMs)) return;
    // A daemon that started later can tell a closed flow from a lost one only if its kernel has been authoritative throughout.
    const tenure = this.#tenures.get(group);
    const isObserved = close.listener === host.conntrack.listener;
    if (!isObserved && (tenure?.node !== host.id || tenure.atMs > close.atMs)) return;
    world.fail(`no return: ${host.id} creates ${connection}, which it saw close`);
  }
}
