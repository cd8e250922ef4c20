import { OperationKind, OperationReader } from '@raftwall/flow-table';
import { EntryType, type Entry as LogEntry } from 'raft-ts';
import { type Command, CommandKind, decodeCommand } from '../command/command.ts';
import type { Consensus } from '../ports.ts';
import type { Outcome } from '../state/cluster-state.ts';
import type { Connection } from './connection.ts';
import type { Entry } from './conntrack-model.ts';
import type { Host, Observer } from './sim-host.ts';
import { eventDelayMsMax } from './sim-kernel.ts';
import type { Site } from './site.ts';
import { groupNameOf } from './site-plan.ts';

/** A fault may cost the connections that opened less than this before it. */
export const lossWindowMs = 250;

const kindNames = new Map(Object.entries(CommandKind).map(([name, kind]) => [kind, name]));

/** Checks the safety properties at the event that could break each. `packages/replicator/README.md` lists them. */
export class Invariants implements Observer {
  /** Connections that must survive the current fault. */
  readonly protectedConnections = new Set<Connection>();
  /** Whether at most one fault is under way. */
  isSingleFault = true;
  readonly #site: Site;
  /** By log index: how the first member that applied the entry decided it. */
  readonly #outcomes = new Map<number, Outcome>();
  /** By group and epoch. */
  readonly #writers = new Map<string, string>();
  /** Ids of the closed connections that the log has deleted. */
  readonly #buried = new Set<number>();
  /** By the original tuple: the id of the connection that the log has under it. */
  readonly #rows = new Map<number, number>();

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

  onVip(host: Host, group: number): void {
    if (host.instances[group]!.hasVip) return;
    const { forwarders } = this.#site.clients;
    for (const [connection, machine] of forwarders) {
      if (machine === host && connection.endpoint.group === group) forwarders.delete(connection);
    }
  }

  /** A fault begins. */
  protect(): void {
    const { clients, world } = this.#site;
    for (const connection of clients.open) {
      if (world.nowMs - connection.openedAtMs < lossWindowMs) continue;
      this.protectedConnections.add(connection);
    }
  }

  /** The cluster has recovered: a connection that does not work now is lost. */
  checkSurvival(): void {
    const { clients, world } = this.#site;
    for (const connection of clients.open) {
      const owner = this.#site.owners(connection.endpoint.group)[0]!;
      if (connection.entryIn(owner.conntrack) !== undefined) continue;
      if (this.protectedConnections.has(connection)) world.fail(`survival: ${connection} is lost`);
      world.trace?.('clients', `${connection} is lost`);
      world.coverage.add('new connection lost');
      clients.abandon(connection);
    }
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
    for (const [connection, { id }] of clients.forwarders) {
      const isOld = connection.openedAtMs < askedAtMs - eventDelayMsMax;
      if (id !== node || !isOld || connection.endpoint.group !== group) continue;
      if (connection.entryIn(host.conntrack) !== undefined) continue;
      world.fail(`readiness: ${host.id} is ready without ${connection}, which ${node} forwards`);
    }
  }

  #onCommitted(command: Command, outcome: Outcome, index: number): void {
    const { world } = this.#site;
    if (command.kind === CommandKind.activate && outcome.kind === 'accepted') {
      this.#writers.set(`${command.group} ${command.expectedEpoch + 1}`, command.node);
    }
    const isBatch = command.kind === CommandKind.batch;
    const changes = isBatch && outcome.kind === 'accepted' ? this.#follow(command.operations) : '';
    if (world.trace === null) return;
    const fields = Object.entries(command).filter(([name]) => !hiddenFields.has(name));
    const text = fields.map(([name, value]) => `${name}=${value}`).join(' ');
    const verdict = outcome.kind === 'refused' ? `refused: ${outcome.reason}` : changes;
    world.trace('log', `${index} ${kindNames.get(command.kind)} ${text} ${verdict}`);
  }

  /** A closed connection that the log has deleted does not come back. @returns the operations, for the trace */
  #follow(operations: Uint8Array): string {
    const { clients, world } = this.#site;
    let text = '';
    for (const reader = new OperationReader(operations); reader.next(); ) {
      const { kind, fields } = reader;
      const tuple = fields.originalL4 * 65_536 + fields.originalSource[2]! * 256 + fields.originalSource[3]!;
      if (kind === OperationKind.create) this.#rows.set(tuple, fields.mark);
      const id = this.#rows.get(tuple) ?? 0;
      const connection = clients.all[id - 1];
      text += ` ${kind === OperationKind.create ? '+' : kind === OperationKind.delete ? '-' : '~'}${id}`;
      if (connection === undefined || !clients.closedAtMs.has(connection)) continue;
      if (kind === OperationKind.delete) this.#buried.add(id);
      const isOpen = connection.endpoint.isTcp && fields.tcpState === 3;
      if (kind === OperationKind.create && isOpen && this.#buried.has(id) && this.isSingleFault) {
        world.fail(`no return: ${connection} was closed and deleted, and is in the log again`);
      }
    }
    return text;
  }
}

const hiddenFields = new Set(['kind', 'attempt', 'request', 'operations', 'coverage', 'body', 'records', 'addresses', 'floating']);
