import { TcpState } from '@raftwall/netlink/constants';
import { EntryType, type Entry as LogEntry } from 'raft-ts';
import { isClosingTcp } from '../src/flows/flow-progress.ts';
import { CommandKind, decodeCommand } from '../src/log/command.ts';
import type { Entry } from './conntrack-model.ts';
import type { Exemptions } from './exemptions.ts';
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
  /** By kernel: when its daemon last started. */
  readonly #startedAtMs = new Map<object | null, number>();
  #calmAtMs = 0;
  #faults = 0;
  #appliedIndex = 0;
  /** When an activation last emptied the table after two faults. */
  #emptiedAtMs = 0;

  constructor(site: Site) {
    this.#site = site;
    this.clients = new RoutedClients(site, this);
  }

  /** @param failing the firewalls that the fault hits */
  onFault(failing: readonly Host[]): void {
    this.#faultAtMs = Math.min(this.#faultAtMs, this.#site.world.nowMs);
    this.#faults += 1;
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
      if (flow && isClosingTcp(flow)) this.#onLost(connection, 'closing');
      if (connection.marks.has(flow?.mark ?? 0)) continue;
      this.#onLost(connection, 'lost');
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
    this.#site.world.violate(`opening: ${connection} needs a retransmission`, {
      'delayed: fault': !this.#isCalm(connection.openedAtMs),
      ...this.#clashes(connection, mayClash),
    });
  }

  onMisdelivered(connection: RoutedConnection, other: RoutedConnection): void {
    const { plan, world } = this.#site;
    world.violate(`delivery: a reply to ${connection} reaches the client of ${other}`, {
      'delayed: fault': !this.#isCalm(connection.openedAtMs),
      'lost: NAT port': !plan.routes?.isAsymmetric,
    });
  }

  onDropped(connection: RoutedConnection, { id }: Machine): void {
    const clashes = this.#clashes(connection);
    this.#atRisk.add(connection);
    if (Object.values(clashes).includes(true)) this.clients.open.delete(connection);
    this.#site.world.violate(`forwarding: ${id} drops ${connection}`, {
      ...clashes,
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
    const isYoung = Math.abs(connection.openedAtMs - this.#faultAtMs) < this.#lossWindowMs;
    world.violate(`forwarding: ${host.id} deletes ${connection}, which it forwards`, {
      'lost: generation': this.#hasLostGeneration(connection),
      'lost: table emptied': connection.openedAtMs < this.#emptiedAtMs,
      'lost: new': isYoung || this.#atRisk.has(connection),
      ...this.#clashes(connection),
    });
  }

  onCreated(host: Host, { mark }: { readonly mark: number }): void {
    host.world.trace?.(host.id, `raftwalld creates #${mark}`);
  }

  onApplied({ id }: Host, entries: readonly LogEntry[]): void {
    const isActivation = ({ type, data }: LogEntry): boolean =>
      type === EntryType.normal && decodeCommand(data).kind === CommandKind.activate;
    const isFirst = entries.some((it) => it.index > this.#appliedIndex && isActivation(it));
    this.#appliedIndex = Math.max(this.#appliedIndex, entries.at(-1)?.index ?? 0);
    if (!isFirst || this.#faults < 2 || this.#site.machine(id).daemon!.table.size > 0) return;
    this.#emptiedAtMs = this.#site.world.nowMs;
  }

  onStart(host: Host): void {
    this.#startedAtMs.set(host.conntrack, host.world.nowMs);
    this.#site.machine(host.id).daemon!.member.events.onEvent(({ kind, message }) => {
      if (kind === 'snapshot') host.world.trace?.(host.id, `event: ${message}`);
    });
  }

  onReleased(): void {}
  onVip(): void {}
  onPowerLoss(): void {}

  /** The last keepalive may be lost with the machine, and the simulated timeout ends before the active node notices that. */
  #excuseSparse(host: Host): void {
    for (const [connection, { original, reply }] of this.clients.open) {
      const isSparse = isQuiet(connection) && !connection.endpoint.isTcp;
      if (!isSparse || (original !== host && reply !== host)) continue;
      this.#site.world.exempt(`survival: ${connection} is not checked`, 'lost: keepalive');
      this.clients.open.delete(connection);
    }
  }

  get #lossWindowMs(): number {
    return lossWindowMs + (this.#site.plan.eventStallMs ?? 0);
  }

  #isCalm(sinceMs: number): boolean {
    return this.#faultAtMs === Number.POSITIVE_INFINITY && sinceMs > this.#calmAtMs;
  }

  /** A new connection is lost with the only kernel that has it, or when its route moves before that kernel has reported it. */
  #onLost(connection: RoutedConnection, state: string): void {
    const isNew = connection.openedAtMs >= this.#faultAtMs - this.#lossWindowMs;
    const isKept = this.#site.firewalls.some(({ conntrack }) => conntrack === connection.origin);
    this.#site.world.violate(`survival: ${connection} is ${state}`, {
      'lost: generation': this.#hasLostGeneration(connection),
      'lost: table emptied': connection.openedAtMs < this.#emptiedAtMs,
      'lost: new': isNew && (!isKept || this.#atRisk.has(connection)),
      ...this.#clashes(connection),
    });
  }

  #hasLostGeneration({ id, key, origin, openedAtMs, wasHeld }: RoutedConnection): boolean {
    // Each kernel sees half of the handshake, and sends no event.
    const isUnseen = Boolean(this.#site.plan.routes?.isAsymmetric) && !wasHeld;
    const isReused = this.clients.all.some((it) => it.id < id && it.key === key);
    return (
      isReused &&
      openedAtMs >= this.#faultAtMs - this.#lossWindowMs &&
      (isUnseen || this.#startedAtMs.get(origin)! > openedAtMs)
    );
  }

  /** Whether a connection can open with the NAT port of another. With asymmetric paths it claims its port first. */
  get #mayOpenWithClash(): boolean {
    const { routes } = this.#site.plan;
    return !routes?.hasPortRanges && !routes?.isAsymmetric;
  }

  /** Whether its NAT port was given away twice, by two firewalls or by one that had just booted. */
  #clashes(connection: RoutedConnection, mayClash: boolean = this.#mayOpenWithClash): Exemptions {
    const isUnsure = ({ openedAtMs }: RoutedConnection): boolean =>
      !this.#isCalm(openedAtMs) && openedAtMs >= this.#faultAtMs - closeWindowMs;
    const { all } = this.clients;
    const rivals = all.filter(
      (it) => it.key !== connection.key && it.replyKey === connection.replyKey,
    );
    return {
      'lost: NAT port': rivals.some((it) => mayClash || [connection, it].some(isUnsure)),
    };
  }
}
