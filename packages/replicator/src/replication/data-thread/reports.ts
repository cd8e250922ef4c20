/**
 * Terms: a record is a connection of which this node knows more than the log does (`records/pending.ts`). It is `covered` once the log has
 * all of its state, or the active node has refused it. A row is a committed flow in the replicated table.
 */
import { TcpState } from '@raftwall/netlink/constants';
import type { DataContext } from './context.ts';
import { DataEvent } from './messages/channel.ts';
import { recordsMax, repeatMs, WriteResult } from './messages/peer-message.ts';
import type { Peers } from './peers.ts';
import type { Pending } from './records/pending.ts';
import { pendingMax } from './records/pending-records.ts';

/** The most records of a group that one call of `sweep` resends, so that a backlog does not overrun the active node. */
const repeatsMax = 4_000;
/** An uncommitted close is dropped at this age. The tuple may have a new connection by then, which a late close would end. */
const closeAgeMsMax = 10_000;
/**
 * Any other record is dropped at this age, if there is a quorum and an active node. The log then evidently does not take the flow, as when
 * the table is full.
 */
const ageMsMax = 60_000;
/**
 * A record whose tuple the active node reports as in use is repeated for this long, and then dropped. By then the active node has the close
 * of any earlier connection that had the tuple.
 */
const conflictMs = 300;
const refusedMs = 2_000;
/** With steering, closes are gathered for this long, because one more message costs more CPU time than twenty more records in a message. */
const gatherMs = 25;

/** Sends pending records to the other firewalls, repeats them until the active node has them, and removes them when the log has them. */
export class Reports {
  readonly #context: DataContext;
  readonly #peers: Peers;
  #gatheredDueMs = 0;

  constructor(context: DataContext, peers: Peers) {
    this.#context = context;
    this.#peers = peers;
  }

  /** Sends the records that packets have changed. */
  send(): void {
    const context = this.#context;
    const { records, feed } = context;
    if (context.nowMs >= this.#gatheredDueMs) this.#sendGathered();
    if (records.unsent.size === 0) return;
    const due: Pending[] = [];
    for (const record of records.unsent.take()) {
      const isOver = record.phase === TcpState.lastAck || record.entry === 'deleted';
      if (context.logs(record.group)) {
        if (!isOver) due.push(record);
      } else if (record.phase > TcpState.established && context.leavesToLog(record.group))
        records.gathered.add(record);
      else due.push(record);
      if (!context.isActive(record.group)) feed.counts.relayed += 1;
    }
    this.#sendToAll(due);
  }

  #sendToAll(due: readonly Pending[]): void {
    for (let at = 0; at < due.length; at += recordsMax)
      this.#peers.sendState(this.#context.settings.peers, due.slice(at, at + recordsMax));
  }

  /** Call it before a record is replaced. If the record still waits to be sent, it is sent now. */
  sendLast(record: Pending): void {
    const { unsent, gathered } = this.#context.records;
    if (unsent.has(record)) this.send();
    if (gathered.has(record)) this.#sendGathered();
  }

  /**
   * Call it when the traffic has left this active node. Another node may become active before this node's last batch is committed, and the
   * log then refuses that batch. So this node's uncommitted closes are sent to the other firewalls directly.
   */
  handOver(group: number): void {
    const { records } = this.#context;
    records.forEach((record) => {
      if (record.group === group && record.isLocal && record.phase > TcpState.established)
        records.gathered.add(record);
    });
    this.#sendGathered();
  }

  /**
   * Removes the covered, overdue and excess records, and repeats those that the active node lacks. It runs every `repeatMs` while there are
   * records, and less often on a firewall that is alone.
   */
  sweep(): void {
    const { records, feed, nowMs, settings } = this.#context;
    const due = settings.groups.map((): Pending[] => []);
    if (!settings.isSteered) this.#sendGathered();
    feed.hasUnreported = false;
    records.forEach((record) => {
      const { mode, epoch } = this.#context.role(record.group);
      const isExcess = records.size > pendingMax;
      if (record.isCovered) {
        if ((isExcess || record.dueMs <= nowMs) && !records.unwritten.has(record))
          records.remove(record);
      } else if (isExcess || this.#isOverdue(record)) {
        if (isExcess && record.isLocal && mode !== 'active') feed.counts.relayDropped += 1;
        this.drop(record);
      } else if (isReportable(record)) {
        feed.hasUnreported ||= record.isLocal && mode !== 'active';
        if (record.dueMs <= nowMs && record.reportedIn !== epoch) due[record.group]!.push(record);
      }
    });
    for (const [group, list] of due.entries()) this.#repeat(group, list.slice(0, repeatsMax));
  }

  /**
   * Removes a record that will not be committed.
   *
   * @param result the value of the `DataEvent.dropped` event; 0 unless the entry has lost one of its tuples to another flow, or an operator
   * or a program has deleted the connection on the MASTER
   */
  drop(record: Pending, result = 0): void {
    const { records, feed } = this.#context;
    if (record.entry !== 'deleted') feed.add(DataEvent.dropped, records.read(record), result);
    records.remove(record);
  }

  /**
   * The active node has answered that the connection has ended, or that the log has a later connection with its key. If this kernel still
   * has an open entry, a running resync may have dumped that stale entry already, and without a record would report it as the tuple's next
   * connection. So the record stays until the key's row has replaced the entry, or for `refusedMs`.
   */
  #onObsolete(record: Pending, index: number): void {
    const { records, feed, nowMs } = this.#context;
    if (record.entry !== 'present' || record.phase > TcpState.established) this.drop(record);
    else {
      // The entry was created from another firewall's record. No commit will delete it, and a failover would bring the connection back. So
      // the `ended` event has the main thread delete the entry.
      if (!record.isLocal && index <= this.#context.index)
        feed.add(DataEvent.ended, records.read(record), record.generation);
      feed.add(DataEvent.dropped, records.read(record));
      record.entry = 'missing';
      record.noteCovered();
      record.dueMs = nowMs + refusedMs;
    }
  }

  /** Sends the gathered records to all firewalls. With steering they are closes, which only the active node needs. */
  #sendGathered(): void {
    const { records, settings, nowMs } = this.#context;
    if (records.gathered.size === 0) return;
    const due = records.gathered.take().filter((it) => !it.isCovered);
    this.#gatheredDueMs = nowMs + (settings.isSteered ? gatherMs : repeatMs);
    for (const group of settings.groups.keys()) {
      const own = due.filter((it) => it.group === group);
      if (settings.isSteered) this.#repeat(group, own);
      else this.#sendToAll(own.filter(isReportable));
    }
  }

  #isOverdue(record: Pending): boolean {
    const { nowMs, settings } = this.#context;
    const isOver = record.phase > TcpState.established || record.entry === 'deleted';
    const limitMs = isOver ? closeAgeMsMax : ageMsMax;
    if (nowMs - record.changedAtMs <= limitMs / 2) return false;
    // Without a quorum or a link to the active node, two kinds of record stop aging: an open flow, which only this kernel may have, and the
    // close of a connection whose create, proposed by the former active node, may still be committed.
    const waits = !isOver || record.log === 'proposed';
    const { mode, active } = this.#context.role(record.group);
    const isStalled =
      !settings.hasQuorum || (mode !== 'active' && !settings.peers.includes(active ?? ''));
    if (waits && isStalled) record.changedAtMs = Math.max(record.changedAtMs, nowMs - limitMs / 2);
    return nowMs - record.changedAtMs > limitMs;
  }

  #repeat(group: number, due: readonly Pending[]): void {
    const { records, settings, nowMs } = this.#context;
    const { mode, active, epoch } = this.#context.role(group);
    for (const record of due) {
      record.dueMs = nowMs + repeatMs;
      // On the active node, the kernel writer passes the record to the main thread after the write (`finishRecord`).
      if (mode === 'active') records.unwritten.add(record);
    }
    if (mode === 'active' || active === null || !settings.peers.includes(active)) return;
    for (let at = 0; at < due.length; at += recordsMax) {
      const page = due.slice(at, at + recordsMax);
      this.#peers.sendState([active], page, (_, answer) => {
        if (answer === null || this.#context.role(group).epoch !== epoch) return;
        for (const [position, record] of page.entries()) {
          const isAsSent = !record.isRemoved && !record.isCovered && record.changedAtMs < nowMs;
          if (!isAsSent) continue;
          this.#onResult(record, answer.body[position] ?? WriteResult.later, epoch, answer.index);
        }
      });
    }
  }

  /** @param index the last log entry that the active node had merged */
  #onResult(record: Pending, result: number, epoch: number, index: number): void {
    const { nowMs } = this.#context;
    if (result === WriteResult.taken) record.reportedIn = epoch;
    // While injection is blocked, a refused record stays. No row could replace its entry now, and without the record a resync would later
    // report that entry as the tuple's next connection.
    else if (this.#context.role(record.group).mode === 'blocked') return;
    else if (result === WriteResult.obsolete) this.#onObsolete(record, index);
    else if (result >= WriteResult.originalInUse && nowMs - record.changedAtMs >= conflictMs) {
      this.drop(record, record.entry === 'present' ? result * (record.isLocal ? 1 : -1) : 0);
    }
  }
}

/**
 * Whether the record may be sent. If its entry has left this kernel, only a close is sent, because a flow that has merely expired here may
 * still be in use on another firewall.
 */
function isReportable({ entry, phase }: Pending): boolean {
  return entry === 'deleted' ? phase > TcpState.established : entry !== 'partial';
}
