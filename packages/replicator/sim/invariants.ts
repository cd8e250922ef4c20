import {
  FlowAttribute,
  type FlowFields,
  OperationKind,
  OperationReader,
} from '@raftwall/flow-table';
import { EntryType, type Entry as LogEntry } from 'raft-ts';
import { replicationDefaults } from '../src/base/options.ts';
import type { Consensus, Outcome } from '../src/base/ports.ts';
import {
  type BatchCommand,
  type Command,
  CommandKind,
  decodeCommand,
} from '../src/cluster/log/command.ts';
import { isReplied } from '../src/replication/flows/tcp-tracking.ts';
import { isEstablishedTcp } from '../src/replication/kernel/entry-timeouts.ts';
import type { Connection } from './connection.ts';
import { type Entry, originalKeyOf } from './conntrack-model.ts';
import { NoReturn } from './no-return.ts';
import type { Host, Observer } from './sim-host.ts';
import { eventDelayMsMax } from './sim-kernel.ts';
import { stallMsMax } from './sim-thread.ts';
import type { Site } from './site.ts';
import { groupNameOf } from './site-plan.ts';
import { Survival } from './survival.ts';
import { VipMoves } from './vip-moves.ts';

const kindNames = new Map(Object.entries(CommandKind).map(([name, kind]) => [kind, name]));

/** Checks the safety properties at the event that could break each. `packages/replicator/README.md` lists them. */
export class Invariants implements Observer {
  /** Whether at most one fault is under way. */
  isSingleFault = true;
  readonly survival: Survival;
  readonly vipMoves: VipMoves;
  readonly #noReturn: NoReturn;
  readonly #site: Site;
  /** By log index: how the first member that applied the entry decided it. */
  readonly #outcomes = new Map<number, Outcome>();
  /** By group and epoch. */
  readonly #writers = new Map<string, string>();
  /** By node and connection: when the daemon last created the entry. */
  readonly #createdAtMs = new Map<string, number>();
  /** By node and member: when it applied the member's readiness, which reaches its data thread a moment later. */
  readonly #announcedAtMs = new Map<string, number>();
  /** By node: the kernel of its last daemon. Its answer may arrive after its power has failed. */
  readonly #kernels = new Map<string, Host['conntrack']>();
  /** By the original tuple: the id of the connection that the log has under it. */
  readonly #rows = new Map<string, number>();
  /** By connection: the index of the entry that deleted it last. */
  readonly #deletedAt = new Map<number, number>();
  /** By a daemon's counters: the replies that it has released before the commit. */
  readonly #unprotected = new Map<object, number>();

  constructor(site: Site) {
    this.#site = site;
    this.survival = new Survival(site);
    this.#noReturn = new NoReturn(site);
    this.vipMoves = new VipMoves(site, (id, connection) => this.#sinceMs(id, connection));
  }

  onStart(host: Host, consensus: Consensus): void {
    const { world } = host;
    this.#kernels.set(host.id, host.conntrack);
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
      if (kind === 'snapshot') this.#noReturn.onSnapshot(host);
      if (kind !== 'ready') return;
      const group = askedAtMs.findIndex((_, at) => groupNameOf(at) === details['group']);
      if (message === 'ready') {
        this.#checkReady(host, group, askedAtMs[group]!);
        this.vipMoves.onReady(host.instances[group]!);
      }
      askedAtMs[group] = Number.POSITIVE_INFINITY;
    });
  }

  onApplied(host: Host, entries: readonly LogEntry[], outcomes: readonly Outcome[]): void {
    for (const [at, { index, type, data }] of entries.entries()) {
      const command = this.#site.plan.isSync && type === EntryType.normal && decodeCommand(data);
      if (command && command.kind === CommandKind.member)
        this.#announcedAtMs.set(`${host.id} ${command.node}`, host.world.nowMs);
      const [outcome, first] = [outcomes[at]!, this.#outcomes.get(index)];
      if (first === undefined) {
        this.#outcomes.set(index, outcome);
        if (type === EntryType.normal) this.#onCommitted(decodeCommand(data), outcome, index);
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
    world.violate(
      `forwarding: ${host.id} deletes ${connection}, which it forwards`,
      this.survival.exemptionsOf(connection),
    );
  }

  onCreated(host: Host, flow: FlowFields): void {
    const { clients, world } = this.#site;
    this.#createdAtMs.set(`${host.id} ${flow.mark}`, world.nowMs);
    const connection = clients.all[flow.mark - 1];
    if (connection?.dueAtMs === Number.POSITIVE_INFINITY && connection.key === originalKeyOf(flow))
      world.fail(`mode: ${host.id} creates ${connection}, whose mode is none`);
    // A UDP flow has no close, so only its delete is final.
    const isDeleted = connection?.endpoint.isTcp === false && clients.deleted.has(connection);
    if (connection !== undefined && (isEstablishedTcp(flow) || isDeleted)) {
      this.#noReturn.onCreated(host, connection, this.isSingleFault);
      const { appliedIndex } = this.#site.machine(host.id).daemon!.member;
      if (appliedIndex < (this.#deletedAt.get(connection.id) ?? 0)) {
        this.#noReturn.onStaleCreate(connection);
      }
    }
  }

  /** In mode `sync` a reply that passes is counted, or its flow is committed or on all ready standbys and has to survive. */
  onReleased(host: Host, { flow, originalKey }: Entry, heldMs: number): void {
    const { clients, world } = this.#site;
    const connection = clients.all[flow.mark - 1]!;
    if (this.#rows.get(originalKey) === connection.id) {
      world.coverage.add('reply held until the commit');
      this.survival.protectHeld(connection);
      return;
    }
    const daemon = this.#site.machine(host.id).daemon!;
    // The log shows a firewall as ready also after it has died, or has noticed that it is cut off.
    const canTakeOver = (id: string): boolean => {
      const other = this.#site.machine(id).daemon;
      if (!other?.process.isRunning) return false;
      const { isReady, activity } = other.member.groups[connection.endpoint.group]!;
      return isReady && !activity.mastering && activity.state !== 'FAULT';
    };
    const standbys = daemon.state
      .members()
      .filter(
        ({ id, ready }) =>
          ready &&
          id !== host.id &&
          canTakeOver(id) &&
          world.nowMs - (this.#announcedAtMs.get(`${host.id} ${id}`) ?? 0) > stallMsMax,
      );
    const hasIt = ({ id }: { id: string }): boolean =>
      this.#createdAtMs.has(`${id} ${connection.id}`) ||
      connection.entryIn(this.#kernels.get(id) ?? this.#site.machine(id).conntrack) !== undefined;
    if (
      standbys.every(hasIt) &&
      this.#site.firewalls.some((it) => it !== host && hasIt(it)) &&
      heldMs < replicationDefaults.syncDeadlineMs
    ) {
      world.coverage.add('reply held for the kernels');
      this.survival.protectHeld(connection);
      return;
    }
    world.coverage.add('reply released unprotected');
    // A flow that was not looked up in time is counted by its events.
    if (heldMs >= replicationDefaults.syncDeadlineMs || daemon.isExiting) return;
    const { counters } = daemon.member.dependencies;
    const released = (this.#unprotected.get(counters) ?? 0) + 1;
    this.#unprotected.set(counters, released);
    // The count comes from the data thread's thread.
    daemon.process.setTimer(100, () => {
      const { 'not-held': _, ...counts } = counters.syncUnprotected;
      if (daemon.isExiting || released <= Object.values(counts).reduce((sum, count) => sum + count))
        return;
      world.fail(`sync: ${host.id} releases ${connection}, which is neither protected nor counted`);
    });
  }

  onPowerLoss(): void {
    this.survival.protect();
  }

  onVip(host: Host, group: number): void {
    this.survival.onVip(group);
    if (host.instances[group]!.hasVip) {
      this.vipMoves.onVip(this.#site.machine(host.id), group, this.isSingleFault);
      return;
    }
    this.#noReturn.onVipLost(host, groupNameOf(group));
    const { forwarders } = this.#site.clients;
    for (const [connection, machine] of forwarders) {
      if (machine === host && connection.endpoint.group === group) forwarders.delete(connection);
    }
  }

  #sinceMs(id: string, connection: Connection): number {
    return Math.max(this.#createdAtMs.get(`${id} ${connection.id}`) ?? 0, connection.dueAtMs);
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
      const isOld =
        this.#sinceMs(id, connection) <
        askedAtMs - eventDelayMsMax - (this.#site.plan.eventStallMs ?? 0);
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
      this.#noReturn.onActivation(group, node);
    }
    if (command.kind === CommandKind.batch && outcome.kind === 'accepted') {
      const successor = this.#writers.get(`${command.group} ${command.epoch + 1}`);
      if (successor !== undefined)
        world.fail(`one writer: ${command.node} writes after ${successor}`);
    }
    const isBatch = command.kind === CommandKind.batch;
    if ((isBatch || command.kind === CommandKind.alive) && outcome.kind === 'accepted')
      this.#noReturn.onPromoted(command.group);
    const changes = isBatch && outcome.kind === 'accepted' ? this.#follow(command, index) : '';
    if (world.trace === null) return;
    const fields = Object.entries(command).filter(([name]) => !hiddenFields.has(name));
    const text = fields.map(([name, value]) => `${name}=${value}`).join(' ');
    const effect = outcome.kind === 'refused' ? `refused: ${outcome.reason}` : changes;
    world.trace('log', `${index} ${kindNames.get(command.kind)} ${text} ${effect}`);
  }

  /** @returns the operations, for the trace */
  #follow({ operations, closed, node }: BatchCommand, index: number): string {
    const { clients } = this.#site;
    let text = '';
    // A replacement is a delete and a create in one batch.
    const deleted = new Set<Connection>();
    for (const reader = closed && new OperationReader(closed); reader?.next(); ) {
      const connection = clients.all[reader.fields.mark - 1]!;
      text += ` closed-${connection.id}`;
      this.survival.onLogCreate(connection);
      this.#deletedAt.set(connection.id, index);
      deleted.add(connection);
    }
    for (const reader = new OperationReader(operations); reader.next(); ) {
      const { kind, fields } = reader;
      const key = originalKeyOf(fields);
      // After an overrun, a resync logs the next use of a tuple as an update.
      const isUpdate = kind === OperationKind.update && this.#rows.has(key);
      const hasMark = (fields.attributes & FlowAttribute.mark) !== 0;
      if (kind === OperationKind.create || (isUpdate && hasMark)) this.#rows.set(key, fields.mark);
      const id = this.#rows.get(key) ?? 0;
      const connection = clients.all[id - 1];
      text += ` ${operationSigns.get(kind) ?? '~'}${id}`;
      if (connection === undefined) continue;
      if (kind === OperationKind.create) {
        if (isReplied(fields)) this.survival.onLogCreate(connection);
        deleted.delete(connection);
      }
      if (kind === OperationKind.delete) {
        this.#deletedAt.set(id, index);
        deleted.add(connection);
      } else if (kind === OperationKind.create && isEstablishedTcp(fields)) {
        this.#noReturn.onLogCreate(node, connection, this.isSingleFault);
      }
    }
    for (const connection of deleted) this.#noReturn.onLogDelete(connection);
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
  'generations',
  'closed',
  'revoked',
  'coverage',
  'body',
  'records',
  'addresses',
  'floating',
]);
