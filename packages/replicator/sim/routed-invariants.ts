import { TcpState } from '@raftwall/netlink/constants';
import { isClosingTcp } from '../src/replication/flows/flow-progress.ts';
import type { Entry } from './conntrack-model.ts';
import type { Machine } from './machine.ts';
import { outsidePromise } from './promise.ts';
import { type ClientsObserver, isQuiet, RoutedClients } from './routed-clients.ts';
import type { RoutedConnection } from './routed-connection.ts';
import type { Host, Observer } from './sim-host.ts';
import { simTimeouts } from './sim-kernel.ts';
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
  /** The sparse UDP flows whose last keepalive passed a firewall that then failed. */
  readonly #unreported = new Set<RoutedConnection>();
  readonly #closedAtMs = new Map<RoutedConnection, number>();
  #calmAtMs = 0;
  #faults = 0;

  constructor(site: Site) {
    this.#site = site;
    this.clients = new RoutedClients(site, this);
  }

  /** @param failing the firewalls that the fault hits */
  onFault(failing: readonly Host[]): void {
    this.#faultAtMs = Math.min(this.#faultAtMs, this.#site.world.nowMs);
    // The restore has a promise of its own, under which a blackout is one fault.
    this.#faults += this.#site.plan.hasBlackout ? 1 : failing.length;
    for (const host of failing) this.#noteSparse(host);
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
      if (flow && isClosingTcp(flow))
        this.#onLost(connection, `survival: ${connection} is closing`);
      if (connection.marks.has(flow?.mark ?? 0)) continue;
      this.#onLost(connection, `survival: ${connection} is lost`);
      this.clients.open.delete(connection);
    }
    for (const connection of this.#closedAtMs.keys()) {
      if (Math.max(...connection.marks) > connection.id) continue;
      const { flow } = connection.entryIn(conntrack) ?? {};
      if (flow?.mark !== connection.id || flow.tcpState !== TcpState.established) continue;
      world.fail(`no return: ${connection} is open again`);
    }
    [this.#faultAtMs, this.#calmAtMs] = [Number.POSITIVE_INFINITY, world.nowMs];
  }

  onOpenFailed(connection: RoutedConnection): void {
    const mayClash = !this.#site.plan.routes?.hasPortRanges;
    this.#site.world.violate(`opening: ${connection} needs a retransmission`, {
      'delayed: fault': !this.#isCalm(connection.openedAtMs),
      'lost: no port ranges': mayClash && this.#hasSharedPort(connection),
    });
  }

  onMisdelivered(connection: RoutedConnection, other: RoutedConnection): void {
    const { world } = this.#site;
    world.violate(`delivery: a reply to ${connection} reaches the client of ${other}`, {
      'delayed: fault': !this.#isCalm(connection.openedAtMs),
      'lost: no port ranges': this.#mayOpenWithClash,
    });
  }

  onDropped(connection: RoutedConnection, { id }: Machine): void {
    const hasClashed = this.#mayOpenWithClash && this.#hasSharedPort(connection);
    if (hasClashed) this.clients.open.delete(connection);
    this.#site.world.violate(`forwarding: ${id} drops ${connection}`, {
      'lost: no port ranges': hasClashed,
      'delayed: fault': !this.#isCalm(connection.openedAtMs),
    });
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
    this.#onLost(connection, `forwarding: ${host.id} deletes ${connection}, which it forwards`);
  }

  onStart(host: Host): void {
    this.#site.machine(host.id).daemon!.member.events.onEvent(({ kind, message }) => {
      if (kind === 'snapshot') host.world.trace?.(host.id, `event: ${message}`);
    });
  }

  onApplied(): void {}
  onReleased(): void {}
  onVip(): void {}
  onPowerLoss(): void {}

  #noteSparse(host: Host): void {
    for (const [connection, { original, reply }] of this.clients.open) {
      const isSparse = isQuiet(connection) && !connection.endpoint.isTcp;
      if (isSparse && (original === host || reply === host)) this.#unreported.add(connection);
    }
  }

  get #lossWindowMs(): number {
    return lossWindowMs + (this.#site.plan.eventStallMs ?? 0);
  }

  #isCalm(sinceMs: number): boolean {
    return this.#faultAtMs === Number.POSITIVE_INFINITY && sinceMs > this.#calmAtMs;
  }

  #onLost(connection: RoutedConnection, text: string): void {
    const { world, firewalls, plan } = this.#site;
    const { id, key, origin, openedAtMs, usedAtMs, endpoint } = connection;
    const hasSharedPort = this.#hasSharedPort(connection);
    const idleMs = world.nowMs - Math.max(openedAtMs, usedAtMs);
    // A held reply finds a clash only while all firewalls answer.
    const mayClash = this.#faults > 0 ? !plan.routes?.hasPortRanges : this.#mayOpenWithClash;
    const exemptions = outsidePromise({
      faults: this.#faults,
      wasReplicated: openedAtMs < this.#faultAtMs - this.#lossWindowMs,
      hasReusedTuple: this.clients.all.some((it) => it.id < id && it.key === key),
      hasSharedPort,
      isKernelGone: firewalls.every(({ conntrack }) => conntrack !== origin),
      wasReported: firewalls.some(({ reported }) => reported.has(id)),
      isDaemonLate: openedAtMs < (origin?.lateStartMs ?? -1),
      hasTimedOut: !endpoint.isTcp && idleMs >= 1_000 * simTimeouts.udpStreamSeconds,
      limits: {
        'lost: no port ranges': hasSharedPort && mayClash,
        'lost: keepalive': this.#unreported.has(connection),
      },
    });
    world.violate(text, exemptions);
  }

  /** Whether a connection can open with the NAT port of another. With asymmetric paths it claims its port first. */
  get #mayOpenWithClash(): boolean {
    const { routes } = this.#site.plan;
    return !routes?.hasPortRanges && !routes?.isAsymmetric;
  }

  #hasSharedPort({ key, replyKey }: RoutedConnection): boolean {
    return this.clients.all.some((it) => it.key !== key && it.replyKey === replyKey);
  }
}
