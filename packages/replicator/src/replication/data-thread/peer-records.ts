/**
 * Terms: a record is one node's state of a connection that the log lacks, or lacks in this state (`records/pending.ts`). It is `logged`
 * once the log has created the connection, and `covered` once the log has all of its state. A generation is a number that orders the
 * connections of one tuple. A claim is a record whose sender holds the connection's first reply until this kernel has the flow.
 */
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
 * The delay before this node repeats another firewall's record to the active node. The delay is long, so that the firewall that saw the
 * packets repeats the record first. A message of this age also counts as delayed.
 */
const repeatMs = 500;

/** The outcome of one received record: a `WriteResult` if no write is needed, or else the pending record, whose `result` the write sets. */
type Outcome = Pending | number;

/** Merges the records that other firewalls send into this node's pending records, and answers the senders. */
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
   * Answers the `state` messages that have been merged. Call it each time the kernel writer has run. If the writer had no time left for one
   * of a message's records, the answer waits until that record is written, but at most `repeatMs`.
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
    // A flow that lacks its sequence offsets cannot be written. A close is still accepted: the kernel's event of a close never has the
    // offsets, and writing a close needs none.
    if (group < 0 || !(isInjectable(flow) || isClosingTcp(flow))) return WriteResult.obsolete;
    if (!options.applier.writesKernel || !Number.isSafeInteger(tag)) return WriteResult.later;
    // A delayed record of a logged flow other than TCP is refused, because its old timeout would overwrite one that newer packets have set.
    // Nothing is lost: either the log has the change by now, or the sender repeats the record.
    if (tag <= 0 && flow.protocol !== Protocol.tcp && hasWaited) return WriteResult.later;
    const known = records.find(this.#key.set(flow));
    if (context.isRevoked(this.#key, group)) return WriteResult.revoked;
    if (known === undefined && this.#isOwnEcho(flow, tag, group)) return WriteResult.later;
    const generation = this.#generationOf(message, known, flow, tag);
    if (generation === null || known?.entry === 'partial') return WriteResult.later;
    // A sender that has caught up from a snapshot has not seen the single commits. So it may send as new a connection that the log has had
    // already.
    const isNew = tag > 0 && generation > 0 && generation !== known?.generation;
    if (isNew && this.#commits.hasLogged(this.#key, generation)) return WriteResult.obsolete;
    const { mode, epoch, active } = context.role(group);
    const isFromActive = message.from === active;
    const version = { flow, generation, revision };
    const merged = known === undefined ? 'replaced' : records.merge(known, version);
    // This node knows a later connection of the tuple. If the later connection has already left this kernel, no commit will replace the
    // sender's open record, and the sender's entry would keep its NAT port. So the answer is then `obsolete`.
    if (merged === 'older')
      return known!.entry === 'deleted' && !isClosingTcp(flow)
        ? WriteResult.obsolete
        : WriteResult.later;
    // Two flows have the tuple with different NAT. The received flow wins if it is the later one and comes from the active node, because
    // that node has seen the earlier flow end. But an entry that packets have used here stays.
    const wins =
      merged === 'rival' && isFromActive && !known!.isLocal && generation > known!.generation;
    if (merged === 'rival' && !wins)
      return isClosingTcp(flow) ? WriteResult.obsolete : WriteResult.originalInUse;
    const record = merged === 'replaced' || wins ? records.add(this.#key, group, version) : known!;
    if (record.entry === 'deleted') return WriteResult.obsolete;
    // This active node's record is covered, but the sender has seen the same commits and still repeats its own record. So the sender is
    // waiting for a further commit of the flow, and this node has to log the record again.
    const isAwaited = mode === 'active' && record.isCovered && message.index >= context.index;
    if (merged === 'unchanged' && record.entry === 'present' && !isAwaited)
      return WriteResult.taken;
    if (message.flags & MessageFlag.claim) record.source = 'claim';
    else if (record !== known && isFromActive) record.source = 'active';
    if (isFromActive) record.noteProposed();
    record.noteChange(context.nowMs, repeatMs);
    // A record from the active node need not be reported back to that node. The exception is a delayed message, which may be from an
    // earlier epoch.
    const isProposed = record.source === 'active' && isFromActive && !hasWaited;
    if (isProposed && !record.isLocal) record.reportedIn = epoch;
    record.result = WriteResult.later;
    records.unwritten.add(record);
    return record;
  }

  /**
   * Whether a standby is sending back a record of a logged connection that this MASTER opened in its present tenure, the time in which it
   * alone has forwarded the packets. This kernel's state is then newer than the record, and this node's resync will log that state.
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

/** Whether the record was not written, so that this kernel gets the flow only from the log. The active node is then asked to commit soon. */
function needsRow(outcome: Outcome): boolean {
  return resultOf(outcome) !== WriteResult.taken && resultOf(outcome) !== WriteResult.obsolete;
}
