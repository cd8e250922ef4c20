import { TcpState } from '@raftwall/netlink/constants';
import { isClosingTcp } from '../flows/flow-progress.ts';
import type { Entry } from './conntrack-model.ts';
import type { Machine } from './machine.ts';
import { type ClientsObserver, isQuiet, RoutedClients } from './routed-clients.ts';
import type { RoutedConnection } from './routed-connection.ts';
import type { Host, Observer } from './sim-host.ts';
import type { Site } from './site.ts';

/** A fault may cost the connections that opened less than this before it, and the closes of `closeWindowMs`. */
const lossWindowMs = 80;
const closeWindowMs = 300;

/** The safety properties of a site whose packets pass any firewall. `packages/replicator/README.md` lists them. */
export class RoutedInvariants implements Observer, ClientsObserver {
  readonly clients: RoutedClients;
  readonly #site: Site;
  /** Infinite while no fault is under way or unrepaired. */
  #faultAtMs = 0;
  /** The connections that opened around a fault, on a kernel that alone had them then. */
  readonly #atRisk = new Set<RoutedConnection>();
  readonly #closedAtMs = new Map<RoutedConnection, number>();
  #calmAtMs = 0;

  constructor(site: Site) {
    this.#site = site;
    this.clients = new RoutedClients(site, this);
  }

  /** @param failing the firewalls that the fault hits */
  onFault(failing: readonly Host[]): void {
    this.#faultAtMs = this.#site.world.nowMs;
    for (const host of failing) this.#excuseSparse(host);
    for (const [connection, atMs] of this.#closedAtMs) {
      if (atMs > this.#faultAtMs - closeWindowMs) this.#closedAtMs.delete(connection);
    }
  }

  /** All kernels and tables are equal. */
  onRecovered(): void {
    const { world, firewalls } = this.#site;
    const { conntrack } = firewalls[0]!;
    for (const connection of this.clients.open.keys()) {
      const { flow } = connection.entryIn(conntrack) ?? {};
      // It would expire as soon as the connection is idle.
      if (flow && isClosingTcp(flow) && !this.#isExcused(connection))
        world.fail(`survival: ${connection} is closing`);
      if (connection.marks.has(flow?.mark ?? 0)) continue;
      if (!this.#isExcused(connection)) world.fail(`survival: ${connection} is lost`);
      world.coverage.add('new connection lost');
      this.clients.open.delete(connection);
    }
    for (const connection of this.#closedAtMs.keys()) {
      if (Math.max(...connection.marks) > connection.id) continue;
      const { flow } = connection.entryIn(conntrack) ?? {};
      if (flow?.mark !== connection.id || flow.tcpState !== TcpState.established) continue;
      world.fail(`no return: ${connection} is open again`);
    }
    [this.#faultAtMs, this.#calmAtMs] = [Number.POSITIVE_INFINITY, world.nowMs];
    this.#atRisk.clear();
  }

  onOpenFailed(connection: RoutedConnection): void {
    const mayClash = !this.#site.plan.routes?.hasPortRanges;
    if (!this.#isCalm(connection.openedAtMs) || this.#hasClashed(connection, mayClash)) return;
    // A commit of the earlier connection's close may overwrite the new entry, before its event is read.
    const isHasty = ([{ key }, atMs]: [RoutedConnection, number]): boolean =>
      key === connection.key && connection.openedAtMs - atMs < closeWindowMs;
    if ([...this.#closedAtMs].some(isHasty)) return;
    this.#site.world.fail(`opening: ${connection} needs a retransmission`);
  }

  onMisdelivered(connection: RoutedConnection, other: RoutedConnection): void {
    const { plan, world } = this.#site;
    if (!plan.routes?.isAsymmetric || !this.#isCalm(connection.openedAtMs)) return;
    world.fail(`delivery: a reply to ${connection} reaches the client of ${other}`);
  }

  onDropped(connection: RoutedConnection, { id }: Machine): void {
    const { world } = this.#site;
    world.trace?.(id, `drops a packet of ${connection}`);
    this.#atRisk.add(connection);
    if (this.#hasClashed(connection)) this.clients.open.delete(connection);
    else if (this.#isCalm(connection.openedAtMs))
      world.fail(`forwarding: ${id} drops ${connection}`);
  }

  onClosed(connection: RoutedConnection): void {
    const { nowMs } = this.#site.world;
    if (this.#isCalm(nowMs)) this.#closedAtMs.set(connection, nowMs);
  }

  onDeleted(host: Host, { flow, replyKey }: Entry): void {
    const { world } = this.#site;
    world.trace?.(host.id, `raftwalld deletes #${flow.mark}`);
    const connection = this.clients.all[flow.mark - 1];
    const path = connection && this.clients.open.get(connection);
    if (connection?.replyKey !== replyKey || (path?.original !== host && path?.reply !== host))
      return;
    const isYoung = Math.abs(connection.openedAtMs - this.#faultAtMs) < lossWindowMs;
    if (isYoung || this.#hasClashed(connection) || this.#atRisk.has(connection)) return;
    world.fail(`forwarding: ${host.id} deletes ${connection}, which it forwards`);
  }

  onCreated(host: Host, { mark }: { readonly mark: number }): void {
    host.world.trace?.(host.id, `raftwalld creates #${mark}`);
  }

  onStart(): void {}
  onApplied(): void {}
  onReleased(): void {}
  onVip(): void {}
  onPowerLoss(): void {}

  /** The last keepalive may be lost with the machine, and the simulated timeout ends before the active node notices that. */
  #excuseSparse(host: Host): void {
    for (const [connection, { original, reply }] of this.clients.open) {
      const isSparse = isQuiet(connection) && !connection.endpoint.isTcp;
      if (isSparse && (original === host || reply === host)) this.clients.open.delete(connection);
    }
  }

  #isCalm(sinceMs: number): boolean {
    return this.#faultAtMs === Number.POSITIVE_INFINITY && sinceMs > this.#calmAtMs;
  }

  /** A new connection is lost with the only kernel that has it, or when its route moves before that kernel has reported it. */
  #isExcused(connection: RoutedConnection): boolean {
    if (this.#hasClashed(connection)) return true;
    if (connection.openedAtMs < this.#faultAtMs - lossWindowMs) return false;
    const isKept = this.#site.firewalls.some(({ conntrack }) => conntrack === connection.origin);
    return !isKept || this.#atRisk.has(connection);
  }

  /** Whether a connection can open with the NAT port of another. With asymmetric paths it claims its port first. */
  get #mayOpenWithClash(): boolean {
    const { routes } = this.#site.plan;
    return !routes?.hasPortRanges && !routes?.isAsymmetric;
  }

  /** Whether its NAT port was given away twice, by two firewalls or by one that had just booted, or its tuple was reused around a fault. */
  #hasClashed(connection: RoutedConnection, mayClash: boolean = this.#mayOpenWithClash): boolean {
    const isUnsure = ({ openedAtMs }: RoutedConnection): boolean =>
      !this.#isCalm(openedAtMs) && openedAtMs >= this.#faultAtMs - closeWindowMs;
    return this.clients.all.some((other) => {
      if (other === connection) return false;
      if (other.key === connection.key) return isUnsure(connection);
      return (
        other.replyKey === connection.replyKey && (mayClash || [connection, other].some(isUnsure))
      );
    });
  }
}
