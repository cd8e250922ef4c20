import type { Connection } from './connection.ts';
import { StaysEnded } from './ended/stays-ended.ts';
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
  readonly #staysEnded: StaysEnded;
  readonly #activations: Activation[] = [];
  /** By group: the activation since which one node has been active and has had the VIP. */
  readonly #tenures = new Map<string, Activation>();
  readonly #promoted = new Set<string>();
  readonly #restoredAtMs = new Map<Host, number>();
  /** The closed connections that the log has deleted, and whether any kernel had missed the close by then. */
  readonly #deleted = new Map<Connection, boolean>();

  /** With the node that has logged each. */
  readonly #logged = new Map<Connection, string>();
  readonly #loggedAtMs = new Map<Connection, number>();

  constructor(site: Site) {
    this.#site = site;
    this.#staysEnded = new StaysEnded(site);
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

  onLogCreate(node: string, connection: Connection, isSingleFault: boolean): void {
    if (!this.#logged.has(connection)) this.#loggedAtMs.set(connection, this.#site.world.nowMs);
    this.#logged.set(connection, node);
    const isMissed = this.#deleted.get(connection);
    if (isMissed === undefined) return;
    this.#site.world.violate(`no return: ${node} logs ${connection}, which was closed`, {
      'returned: missed close': isMissed,
      'returned: two faults': !isSingleFault,
    });
  }

  /** Checks the kernel that saw the connection close and has the VIP. */
  onCreated(host: Host, connection: Connection, isSingleFault: boolean): void {
    const { clients, world, machines } = this.#site;
    const loggedAtMs = this.#loggedAtMs.get(connection) ?? Number.POSITIVE_INFINITY;
    const opener = machines.find(({ conntrack }) => conntrack === connection.origin);
    const snapshotAtMs = (opener && this.#restoredAtMs.get(opener)) ?? 0;
    if (this.#staysEnded.onCreated(host, connection, { loggedAtMs, isSingleFault, snapshotAtMs }))
      return;
    const close = clients.closed.get(connection);
    const hasVip = host.instances[connection.endpoint.group]!.hasVip;
    if (close?.conntrack !== host.conntrack || !hasVip) return;
    const holders = machines.filter((it) => it !== host && connection.entryIn(it.conntrack));
    // A daemon that started later can tell a closed flow from a lost one only if its kernel has been authoritative throughout.
    const tenure = this.#tenures.get(groupNameOf(connection.endpoint.group));
    // A new generation of the cluster forgets which node was active.
    const wasActive =
      tenure?.node === host.id && tenure.atMs <= close.atMs && !world.coverage.has('declared gone');
    world.violate(`no return: ${host.id} creates ${connection}, which it saw close`, {
      'returned: split brain': close.isSplit,
      'returned: missed close': this.#isMissed(host, connection, close.atMs, holders.length > 0),
      'returned: snapshot': [host, ...holders].some(
        (it) => (this.#restoredAtMs.get(it) ?? 0) > close.atMs,
      ),
      'returned: restart': close.listener !== host.conntrack.listener && !wasActive,
      'returned: two faults': !isSingleFault,
    });
  }

  #isMissed(host: Host, connection: Connection, closedAtMs: number, isCopied: boolean): boolean {
    // The log may know it by an earlier use of its tuple.
    if ([...this.#deleted].some(([{ key }, isMissed]) => isMissed && key === connection.key))
      return true;
    // Another kernel has an early copy that was never committed.
    if (isCopied && !this.#logged.has(connection)) return true;
    // Another node has logged it for this MASTER.
    const isOwn = this.#site.clients.openers.get(connection) === this.#site.machine(host.id).daemon;
    if (isCopied && isOwn && this.#logged.get(connection) !== host.id) return true;
    // The daemon of its first firewall was down, so that kernel or an early copy is handed over after the restart.
    if (isCopied && !this.#site.clients.openers.get(connection)?.process.isAlive) return true;
    const group = groupNameOf(connection.endpoint.group);
    return this.#activations.some(
      (it) => it.atMs > closedAtMs && it.group === group && it.node !== host.id,
    );
  }
}
