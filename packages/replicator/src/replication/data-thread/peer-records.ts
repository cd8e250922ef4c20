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

/**
 * The delay before this node repeats another firewall's record to the active node. It is long, so that the firewall that saw the packets
 * repeats the record first. A message of this age also counts as delayed.
 */
const repeatMs = 500;

/** The outcome of one received record: a `WriteResult` if no write is needed, or else the pending record, whose `result` the write sets. */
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

  /**
   * Merges the records of a `state` message. Call it after this kernel's events are read, because an unread event may be of a connection
   * that one of the records replaces.
   *
   * @throws {FlowCodecError}
   */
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

  /**
   * Answers the `state` messages so far. Call it after each turn of the kernel writer. If a message has a record in the writer's backlog,
   * its answer waits for that write, but at most `repeatMs`.
   */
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
        // Only the active node may refuse a replicated flow permanently, so a standby answers `later`. A claim gets the real result,
        // because its sender holds a packet and has to learn of a NAT clash.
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
    // With steering or asymmetric paths, the active node commits often anyway.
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
    // A flow that lacks its sequence offsets cannot be written. A close is still taken: its event never has them, and it needs none.
    if (group < 0 || !(isInjectable(flow) || isClosingTcp(flow))) return WriteResult.obsolete;
    if (!options.applier.writesKernel || !Number.isSafeInteger(tag)) return WriteResult.later;
    // A delayed record of a logged flow other than TCP is refused, because its old timeout would overwrite one that newer packets have set.
    // The log has the change by now, or the sender repeats it.
    if (tag <= 0 && flow.protocol !== Protocol.tcp && hasWaited) return WriteResult.later;
    const known = records.find(this.#key.set(flow));
    if (context.isRevoked(this.#key, group)) return WriteResult.revoked;
    if (known === undefined && this.#isOwnEcho(flow, tag, group)) return WriteResult.later;
    const generation = this.#generationOf(message, known, flow, tag);
    if (generation === null || known?.entry === 'partial') return WriteResult.later;
    // The sender may offer as new a connection that the log has already had, if it got a snapshot in place of that commit.
    const isNew = tag > 0 && generation > 0 && generation !== known?.generation;
    if (isNew && this.#commits.hasLogged(this.#key, generation)) return WriteResult.obsolete;
    const { mode, epoch, active } = context.role(group);
    const isFromActive = message.from === active;
    const version = { flow, generation, revision };
    const merged = known === undefined ? 'replaced' : records.merge(known, version);
    // This node knows a later connection of the tuple. If that one has already left this kernel, no commit will replace the sender's open
    // record, and its entry would keep its NAT port. So the answer is then `obsolete`.
    if (merged === 'older')
      return known!.entry === 'deleted' && !isClosingTcp(flow)
        ? WriteResult.obsolete
        : WriteResult.later;
    // Two flows have the tuple with different NAT. The active node's later one wins, because that node has seen the earlier flow end. But
    // an entry that packets have used here stays.
    const wins =
      merged === 'rival' && isFromActive && !known!.isLocal && generation > known!.generation;
    if (merged === 'rival' && !wins)
      return isClosingTcp(flow) ? WriteResult.obsolete : WriteResult.originalInUse;
    const record = merged === 'replaced' || wins ? records.add(this.#key, group, version) : known!;
    if (record.entry === 'deleted') return WriteResult.obsolete;
    // The active node's record is covered, but the sender has seen the same commits and still repeats it. So the sender waits for another
    // operation in the log, and the record has to be logged again.
    const isAwaited = mode === 'active' && record.isCovered && message.index >= context.index;
    if (merged === 'unchanged' && record.entry === 'present' && !isAwaited)
      return WriteResult.taken;
    if (message.flags & MessageFlag.claim) record.source = 'claim';
    else if (record !== known && isFromActive) record.source = 'active';
    if (isFromActive) record.noteProposed();
    record.noteChange(context.nowMs, repeatMs);
    // A record from the active node need not be reported back to it. But a delayed message may be from an earlier epoch of that node.
    const isProposed = record.source === 'active' && isFromActive && !hasWaited;
    if (isProposed && !record.isLocal) record.reportedIn = epoch;
    record.result = WriteResult.later;
    records.unwritten.add(record);
    return record;
  }

  /**
   * Whether a standby is sending back a record of a logged connection that this MASTER opened in its present tenure. This kernel has newer
   * state than that record, and this node's resync will log it.
   */
  #isOwnEcho(flow: FlowFields, tag: number, group: number): boolean {
    const { generations } = this.#context;
    const { hasResumed, hasTenure } = this.#context.role(group);
    if (!hasTenure || tag >= 0 || isClosingTcp(flow)) return false;
    if (!generations.isOwn(-tag)) return false;
    if (generations.isBeforeStart(-tag)) return hasResumed === true;
    return generations.ageMs(-tag) < this.#context.tenureMs(group);
  }

  /**
   * The generation under which a received record is merged here.
   *
   * @param tag the sender's generation, which is negative or 0 for a logged connection
   * @returns null if the sender or this node has yet to apply a commit of the key
   */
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

/** Whether the record was not written, so that this kernel gets the flow only from the log. The active node should then commit soon. */
function needsRow(outcome: Outcome): boolean {
  return resultOf(outcome) !== WriteResult.taken && resultOf(outcome) !== WriteResult.obsolete;
}
