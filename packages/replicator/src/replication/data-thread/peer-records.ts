import { type FlowFields, FlowKeyProbe } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import { copiedWindowMs } from '../../base/options.ts';
import { Alarm } from '../../base/tasks.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { isInjectable } from '../kernel/refused-attributes.ts';
import type { Commits } from './commits.ts';
import type { DataContext } from './context.ts';
import { type DataMessage, MessageFlag, recordsMax, WriteResult } from './messages/peer-message.ts';
import { RecordReader } from './messages/record-list.ts';
import type { Peers } from './peers.ts';
import type { Pending } from './records/pending.ts';

/** The firewall that saw the packets repeats a record first. */
const repeatMs = 500;

/** A `WriteResult` if the record needs no write. Otherwise the record, which has its result after the write. */
type Outcome = Pending | number;

/** Merges the other firewalls' records into the pending ones. */
export class PeerRecords {
  readonly alarm: Alarm;
  readonly #context: DataContext;
  readonly #commits: Commits;
  readonly #peers: Peers;
  readonly #reader = new RecordReader();
  readonly #key = new FlowKeyProbe();
  #unanswered: {
    readonly message: DataMessage;
    readonly outcomes: readonly Outcome[];
    readonly groups: readonly number[];
    readonly dueMs: number;
  }[] = [];
  #isUrged = false;
  #urgedAtMs = Number.NEGATIVE_INFINITY;

  constructor(context: DataContext, commits: Commits, peers: Peers) {
    this.#context = context;
    this.#commits = commits;
    this.#peers = peers;
    this.alarm = new Alarm(context.ports.clock, () => this.#urge());
  }

  /** Call it after this kernel's events are read: they may be of a connection that a record replaces. @throws {FlowCodecError} */
  onState(message: DataMessage): void {
    const [outcomes, groups]: [Outcome[], number[]] = [[], []];
    const reader = this.#reader.reset(message.body);
    const hasWaited = this.#context.generations.ageMs(message.clock) >= repeatMs;
    while (outcomes.length < recordsMax && reader.next()) {
      const group = this.#context.groupOf(reader.flow);
      groups.push(group);
      outcomes.push(this.#take(message, reader, group, hasWaited));
    }
    this.#isUrged ||= (message.flags & MessageFlag.urgent) !== 0;
    this.#unanswered.push({ message, outcomes, groups, dueMs: this.#context.nowMs + repeatMs });
  }

  /** Call it after each turn of the writer. A message with a record in the backlog waits for it, but at most `repeatMs`. */
  answer(): void {
    if (this.#isUrged) this.#context.feed.urge();
    this.#isUrged = false;
    for (const unanswered of this.#unanswered.splice(0)) {
      const { message, outcomes, groups } = unanswered;
      if (outcomes.some(isInBacklog) && this.#context.nowMs < unanswered.dueMs) {
        this.#unanswered.push(unanswered);
        continue;
      }
      if (message.id === 0) {
        if (outcomes.some(needsRow))
          this.alarm.set(Math.max(this.#context.nowMs, this.#urgedAtMs + copiedWindowMs));
        continue;
      }
      const results = outcomes.map((it, at) => {
        const result = resultOf(it);
        // Only the active node refuses a flow permanently.
        const mayRefuse =
          message.flags & MessageFlag.claim ||
          groups[at]! < 0 ||
          this.#context.isActive(groups[at]!);
        return mayRefuse || result === WriteResult.taken ? result : WriteResult.later;
      });
      this.#peers.answer(message, new Uint8Array(results));
    }
  }

  #urge(): void {
    const { ports, settings, options } = this.#context;
    if (!options.applier.writesKernel) return;
    // Such a cluster commits often anyway.
    if (settings.isSteered || options.replication?.asymmetric) return;
    this.#urgedAtMs = ports.clock.nowMs();
    for (const { active, mode } of settings.groups)
      if (active !== null && mode !== 'active') this.#peers.urge(active);
  }

  #take(
    message: DataMessage,
    { flow, tag, value: revision }: RecordReader,
    group: number,
    hasWaited: boolean,
  ): Outcome {
    const context = this.#context;
    const { records, options } = context;
    // The event of a close lacks attributes, and needs none.
    if (group < 0 || !(isInjectable(flow) || isClosingTcp(flow))) return WriteResult.obsolete;
    if (!options.applier.writesKernel || !Number.isSafeInteger(tag)) return WriteResult.later;
    // Its timeout would hide newer packets. The log has the change by now, or the sender repeats it.
    if (tag <= 0 && flow.protocol !== Protocol.tcp && hasWaited) return WriteResult.later;
    const known = records.find(this.#key.set(flow));
    if (context.isRevoked(this.#key, group)) return WriteResult.revoked;
    if (known === undefined && this.#isOwnEcho(flow, tag, group)) return WriteResult.later;
    const generation = this.#generationOf(message, known, flow, tag);
    if (generation === null || known?.entry === 'partial') return WriteResult.later;
    // A snapshot has hidden that commit from the sender.
    const isNew = tag > 0 && generation > 0 && generation !== known?.generation;
    if (isNew && this.#commits.hasLogged(this.#key, generation)) return WriteResult.obsolete;
    const { mode, epoch, active } = context.role(group);
    const isFromActive = message.from === active;
    const version = { flow, generation, revision };
    const merged = known === undefined ? 'replaced' : records.merge(known, version);
    // The next connection is over too, so no commit will replace the sender's record. It would keep its NAT port.
    if (merged === 'older')
      return known!.entry === 'deleted' && !isClosingTcp(flow)
        ? WriteResult.obsolete
        : WriteResult.later;
    // The active node has seen the end of the earlier flow.
    const wins =
      merged === 'rival' && isFromActive && !known!.isLocal && generation > known!.generation;
    if (merged === 'rival' && !wins)
      return isClosingTcp(flow) ? WriteResult.obsolete : WriteResult.originalInUse;
    const record = merged === 'replaced' || wins ? records.add(this.#key, group, version) : known!;
    if (record.entry === 'deleted') return WriteResult.obsolete;
    // The sender of a covered record waits for an operation in the log.
    const isAwaited = mode === 'active' && record.isCovered && message.index >= context.index;
    if (merged === 'unchanged' && record.entry === 'present' && !isAwaited)
      return WriteResult.taken;
    if (message.flags & MessageFlag.claim) record.source = 'claim';
    else if (record !== known && isFromActive) record.source = 'active';
    if (isFromActive) record.noteProposed();
    record.noteChange(context.nowMs, repeatMs);
    // A message that has waited may be from the sender's earlier epoch.
    const isProposed = record.source === 'active' && isFromActive && !hasWaited;
    if (isProposed && !record.isLocal) record.reportedIn = epoch;
    record.result = WriteResult.later;
    records.unwritten.add(record);
    return record;
  }

  /** A standby returns what this MASTER sent in its tenure about a logged connection. The kernel is newer, and its resync will cover the record. */
  #isOwnEcho(flow: FlowFields, tag: number, group: number): boolean {
    const { generations } = this.#context;
    const { hasResumed, hasTenure } = this.#context.role(group);
    if (!hasTenure || tag >= 0 || isClosingTcp(flow)) return false;
    if (!generations.isOwn(-tag)) return false;
    if (generations.isBeforeStart(-tag)) return hasResumed === true;
    return generations.ageMs(-tag) < this.#context.tenureMs(group);
  }

  /** @returns null if the sender has yet to apply a commit of the key, or this node has */
  #generationOf(
    { index }: DataMessage,
    known: Pending | undefined,
    flow: FlowFields,
    tag: number,
  ): number | null {
    if (tag !== 0 && Math.abs(tag) === known?.generation) return known.generation;
    if (tag > 0 && !isClosingTcp(flow) && this.#commits.isNewest(tag)) return tag;
    if (!this.#commits.isCurrent(this.#key, index)) return null;
    if (tag > 0) return tag;
    if (!known?.isLogged) return 0;
    return tag === 0 || known.generation === 0 ? known.generation : null;
  }
}

function resultOf(outcome: Outcome): number {
  return typeof outcome === 'number' ? outcome : outcome.result;
}

function isInBacklog(outcome: Outcome): boolean {
  return typeof outcome !== 'number' && outcome.queue === 'backlog';
}

/** This kernel gets the flow only from the log, so the active node should commit soon. */
function needsRow(outcome: Outcome): boolean {
  return resultOf(outcome) !== WriteResult.taken && resultOf(outcome) !== WriteResult.obsolete;
}
