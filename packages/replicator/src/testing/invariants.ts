import { type FlowFields, OperationKind, OperationReader } from '@raftwall/flow-table';
import { EntryType, type Entry as LogEntry } from 'raft-ts';
import { isEstablishedTcp } from '../inject/hold.ts';
import { type BatchCommand, type Command, CommandKind, decodeCommand } from '../log/command.ts';
import type { Consensus, Outcome } from '../ports.ts';
import type { Connection } from './connection.ts';
import { type Entry, originalKeyOf } from './conntrack-model.ts';
import type { Host, Observer } from './sim-host.ts';
import { eventDelayMsMax } from './sim-kernel.ts';
import type { Site } from './site.ts';
import { groupNameOf } from './site-plan.ts';

/** A fault may cost the connections that opened less than this before it. */
const lossWindowMs = 250;

const kindNames = new Map(Object.entries(CommandKind).map(([name, kind]) => [kind, name]));

/** Checks the safety properties at the event that could break each. `packages/replicator/README.md` lists them. */
export class Invariants implements Observer {
  /** Connections that must survive the current fault. */
  readonly protectedConnections = new Set<Connection>();
  /** Whether at most one fault is under way. */
  isSingleFault = true;
  readonly #newConnections = new Set<Connection>();
  readonly #site: Site;
  /** By log index: how the first member that applied the entry decided it. */
  readonly #outcomes = new Map<number, Outcome>();
  /** By group and epoch. */
  readonly #writers = new Map<string, string>();
  /** By group: the node that has activated last, and since when it has been active with the VIP. */
  readonly #tenures = new Map<string, { readonly node: string; readonly sinceMs: number }>();
  /** By node and connection: when the daemon last created the entry. */
  readonly #createdAtMs = new Map<string, number>();
  readonly #restoredAtMs = new Map<Host, number>();
  /** By group. */
  readonly #vipMovedAtMs: number[] = [];
  readonly #activations: { group: string; node: string; atMs: number }[] = [];
  /** The closed connections that the log has deleted, and whether any kernel had missed the close by then. */
  readonly #deleted = new Map<Connection, boolean>();
  /** By the original tuple: the id of the connection that the log has under it. */
  readonly #rows = new Map<string, number>();

  constructor(site: Site) {
    this.#site = site;
  }

  onStart(host: Host, consensus: Consensus): void {
    const { world } = host;
    /** By group: when the node first asked for the commit index since it was last ready. */
    const askedAtMs = host.instances.map(() => Number.POSITIVE_INFINITY);
    const [readIndex, propose] = [consensus.readIndex, consensus.propose];
    consensus.readIndex = async () => {
      const sinceMs = world.nowMs;
      const index = await readIndex.call(consensus);
      for (const [group, atMs] of askedAtMs.entries()) askedAtMs[group] = Math.min(atMs, sinceMs);
      return index;
    };
    consensus.propose = (data) => {
      this.#checkWriter(decodeCommand(data));
      return propose.call(consensus, data);
    };
    this.#site.machine(host.id).daemon!.member.events.onEvent(({ kind, message, details }) => {
      if (kind !== 'reconcile') world.trace?.(host.id, `event: ${message}`);
      if (kind === 'snapshot') this.#restoredAtMs.set(host, world.nowMs);
      if (kind !== 'ready') return;
      const group = askedAtMs.findIndex((_, at) => groupNameOf(at) === details['group']);
      if (message === 'ready') this.#checkReady(host, group, askedAtMs[group]!);
      askedAtMs[group] = Number.POSITIVE_INFINITY;
    });
  }

  onApplied(host: Host, entries: readonly LogEntry[], outcomes: readonly Outcome[]): void {
    for (const [at, { index, type, data }] of entries.entries()) {
      const [outcome, first] = [outcomes[at]!, this.#outcomes.get(index)];
      if (first === undefined) {
        this.#outcomes.set(index, outcome);
        if (type === EntryType.normal) this.#onCommitted(decodeCommand(data), outcome, index);
        this.#excuseEmptyTable(host);
      } else if (first !== outcome) {
        host.world.fail(`one writer: ${host.id} decides entry ${index} differently`);
      }
    }
  }

  /** A kernel that forwards a connection does not lose it to the daemon. */
  onDeleted(host: Host, { flow, replyKey }: Entry): void {
    const { clients, world } = this.#site;
    world.trace?.(host.id, `raftwalld deletes #${flow.mark}`);
    const connection = clients.all[flow.mark - 1];
    if (connection?.replyKey !== replyKey || clients.forwarders.get(connection) !== host) return;
    if (!host.instances[connection.endpoint.group]!.hasVip) return;
    world.fail(`forwarding: ${host.id} deletes ${connection}, which it forwards`);
  }

  /** A connection does not come back into the kernel that saw it close and still has the VIP. */
  onCreated(host: Host, flow: FlowFields): void {
    const { clients, world } = this.#site;
    world.trace?.(host.id, `raftwalld creates #${flow.mark}`);
    this.#createdAtMs.set(`${host.id} ${flow.mark}`, world.nowMs);
    const connection = clients.all[flow.mark - 1];
    if (connection === undefined || !isEstablishedTcp(flow) || !this.isSingleFault) return;
    const { group } = connection.endpoint;
    const close = clients.closed.get(connection);
    if (close?.conntrack !== host.conntrack || close.isSplit || !host.instances[group]!.hasVip)
      return;
    // A kernel that has missed the close may hand the flow over, or become authoritative.
    if (this.#deleted.get(connection) === true) return;
    const later = this.#activations.filter(({ atMs }) => atMs > close.atMs);
    if (later.some((it) => it.group === groupNameOf(group) && it.node !== host.id)) return;
    // A snapshot may hide which node was active meanwhile.
    if ((this.#restoredAtMs.get(host) ?? 0) > close.atMs) return;
    // A daemon that started later can tell a closed flow from a lost one only if its kernel has been authoritative throughout.
    const tenure = this.#tenures.get(groupNameOf(group));
    const isObserved = close.listener === host.conntrack.listener;
    if (!isObserved && (tenure?.node !== host.id || tenure.sinceMs > close.atMs)) return;
    world.fail(`no return: ${host.id} creates ${connection}, which it saw close`);
  }

  onVip(host: Host, group: number): void {
    this.#vipMovedAtMs[group] = host.world.nowMs;
    if (host.instances[group]!.hasVip) return;
    const name = groupNameOf(group);
    if (this.#tenures.get(name)?.node === host.id) this.#tenures.delete(name);
    const { forwarders } = this.#site.clients;
    for (const [connection, machine] of forwarders) {
      if (machine === host && connection.endpoint.group === group) forwarders.delete(connection);
    }
  }

  /** A fault begins. */
  protect(): void {
    const { clients, world } = this.#site;
    for (const connection of clients.open) {
      const { group } = connection.endpoint;
      const untilMs = this.#isTakingOver(group) ? this.#vipMovedAtMs[group]! : world.nowMs;
      if (untilMs - connection.openedAtMs < lossWindowMs) continue;
      this.protectedConnections.add(connection);
    }
  }

  /** A preferred node may preempt at any time. Its first connections reach the log only with the resync after its activation. */
  #isTakingOver(group: number): boolean {
    return this.#site.owners(group).some(({ daemon }) => {
      const role = daemon?.member.groups[group]?.role;
      return role?.name !== 'active' || role.gap !== 0;
    });
  }

  /** A fault has ended that the daemons of the VIPs' owners have outlived. They hand over the connections that began meanwhile. */
  protectNew(): void {
    const { clients, plan } = this.#site;
    if (plan.masquerades) return;
    for (const connection of clients.open) {
      if (!clients.openedEarly.has(connection)) this.#newConnections.add(connection);
    }
  }

  /** The cluster has recovered: a connection that does not work now is lost. */
  checkSurvival(): void {
    const { clients, world } = this.#site;
    for (const connection of clients.open) {
      const owner = this.#site.owners(connection.endpoint.group)[0]!;
      if (connection.entryIn(owner.conntrack) !== undefined) continue;
      const isProtected =
        (this.protectedConnections.has(connection) && !this.#hasLostPort(connection)) ||
        (this.#newConnections.has(connection) && !this.#hasClashed(connection));
      if (isProtected) world.fail(`survival: ${connection} is lost`);
      world.trace?.('clients', `${connection} is lost`);
      world.coverage.add('new connection lost');
      clients.abandon(connection);
    }
    this.protectedConnections.clear();
    this.#newConnections.clear();
  }

  /** Whether a kernel that got the VIP before its daemon ran has given the NAT port to a newer connection. */
  #hasLostPort({ id, replyKey }: Connection): boolean {
    const { all, openedEarly } = this.#site.clients;
    return all.slice(id).some((other) => other.replyKey === replyKey && openedEarly.has(other));
  }

  /** Whether another connection has had one of its tuples. */
  #hasClashed(connection: Connection): boolean {
    const { clients } = this.#site;
    const clashes = (other: Connection): boolean =>
      other !== connection &&
      (other.replyKey === connection.replyKey || other.key === connection.key);
    return clients.floodKeys.has(connection.replyKey) || clients.all.some(clashes);
  }

  /** An activation empties the table if no kernel that had its flows answers. It takes two faults. */
  #excuseEmptyTable({ id }: Host): void {
    if (this.isSingleFault || this.#site.machine(id).daemon!.table.size > 0) return;
    this.protectedConnections.clear();
  }

  #checkWriter(command: Command): void {
    if (command.kind !== CommandKind.batch && command.kind !== CommandKind.alive) return;
    const { group, epoch, node } = command;
    const writer = this.#writers.get(`${group} ${epoch}`);
    if (writer === node) return;
    this.#site.world.fail(`one writer: ${node} writes in epoch ${epoch} of ${writer ?? 'nobody'}`);
  }

  /** A node that reports ready has every connection that the active node forwarded when it asked. */
  #checkReady(host: Host, group: number, askedAtMs: number): void {
    const { clients, world } = this.#site;
    const { node, released } = this.#site.machine(host.id).daemon!.state.group(groupNameOf(group));
    if (released || node === host.id) return;
    for (const [connection, { id, conntrack }] of clients.forwarders) {
      const sinceMs = this.#createdAtMs.get(`${id} ${connection.id}`) ?? connection.openedAtMs;
      const isOld = sinceMs < askedAtMs - eventDelayMsMax;
      if (id !== node || !isOld || connection.endpoint.group !== group) continue;
      if (connection.entryIn(host.conntrack) || !connection.entryIn(conntrack)) continue;
      world.fail(`readiness: ${host.id} is ready without ${connection}, which ${node} forwards`);
    }
  }

  #onCommitted(command: Command, outcome: Outcome, index: number): void {
    const { world } = this.#site;
    if (command.kind === CommandKind.activate && outcome.kind === 'accepted') {
      const { group, node, expectedEpoch } = command;
      this.#writers.set(`${group} ${expectedEpoch + 1}`, node);
      this.#activations.push({ group, node, atMs: world.nowMs });
      if (this.#tenures.get(group)?.node !== node) {
        this.#tenures.set(group, { node, sinceMs: world.nowMs });
      }
    }
    if (command.kind === CommandKind.batch && outcome.kind === 'accepted') {
      const successor = this.#writers.get(`${command.group} ${command.epoch + 1}`);
      if (successor !== undefined)
        world.fail(`one writer: ${command.node} writes after ${successor}`);
    }
    const isBatch = command.kind === CommandKind.batch;
    const changes = isBatch && outcome.kind === 'accepted' ? this.#follow(command) : '';
    if (world.trace === null) return;
    const fields = Object.entries(command).filter(([name]) => !hiddenFields.has(name));
    const text = fields.map(([name, value]) => `${name}=${value}`).join(' ');
    const verdict = outcome.kind === 'refused' ? `refused: ${outcome.reason}` : changes;
    world.trace('log', `${index} ${kindNames.get(command.kind)} ${text} ${verdict}`);
  }

  /** @returns the operations, for the trace */
  #follow({ operations, node }: BatchCommand): string {
    const { clients, world, machines } = this.#site;
    let text = '';
    for (const reader = new OperationReader(operations); reader.next(); ) {
      const { kind, fields } = reader;
      const key = originalKeyOf(fields);
      if (kind === OperationKind.create) this.#rows.set(key, fields.mark);
      const id = this.#rows.get(key) ?? 0;
      const connection = clients.all[id - 1];
      text += ` ${operationSigns.get(kind) ?? '~'}${id}`;
      if (connection === undefined || clients.closed.get(connection)?.isSplit !== false) continue;
      if (kind === OperationKind.delete && !this.#deleted.has(connection)) {
        this.#deleted.set(
          connection,
          machines.some(({ conntrack }) => connection.entryIn(conntrack)),
        );
      }
      if (kind !== OperationKind.create || !isEstablishedTcp(fields)) continue;
      if (this.#deleted.get(connection) === false && this.isSingleFault) {
        world.fail(`no return: ${node} logs ${connection}, which was closed in every kernel`);
      }
    }
    return text;
  }
}

const operationSigns = new Map<number, string>([
  [OperationKind.create, '+'],
  [OperationKind.delete, '-'],
]);

/** Left out of the trace. */
const hiddenFields = new Set([
  'kind',
  'attempt',
  'request',
  'operations',
  'coverage',
  'body',
  'records',
  'addresses',
  'floating',
]);
