/**
 * Merges each committed batch into the pending records, the connections of which this node knows more than the log does. A batch also changes
 * rows, the committed flows in the replicated table. The data thread gets the batch before it gets those rows, so a record has all that its row
 * has by the time the planner compares them.
 *
 * An operation names only a key. A create also has a generation, a number that orders the connections of one tuple. The operation's effect on
 * the key's record depends on whether both are of the same connection. A record is `logged` once the log has created its connection.
 *
 *   operation        the record is                      result
 *   create           of the same generation             The record becomes `logged`, and takes the committed flow.
 *   create           logged, or of a lower generation   The log has the tuple's next connection. The record is removed.
 *   create           of a higher generation             The record is the later connection. It stays.
 *   update, delete   not logged                         The operation is of the tuple's earlier connection. The record stays.
 *   update           logged                             The record takes the change. It becomes `covered` if the log now has all of its state.
 *   delete           logged                             The record is removed. A standby keeps that of a UDP flow whose packets pass it.
 *
 * The class also remembers, by the hash of the key, the index of the last operation and the generation of the last create. With that,
 * `PeerRecords` recognizes a record that another firewall sent before it had seen a commit. If two keys share a bucket, a valid record
 * may be refused, and the sender then repeats the record.
 *
 * Invariants:
 * - Commits arrive in the order of the log, and `context.index` is the index of the last commit that was merged.
 * - A committed flow is merged only into a `logged` record. So a late commit never changes the tuple's next connection.
 *
 * Example: connection 7 closes, and connection 9 takes its tuple at once. fw2 has the record of 9 when the log's update for the close of 7
 * arrives. That record is not logged, so the update leaves it alone. The create of 9 follows, and covers the record.
 */

import {
  type FlowFields,
  FlowKeyProbe,
  OperationKind,
  OperationReader,
} from '@raftwall/flow-table';
import { Protocol, TcpState } from '@raftwall/netlink/constants';
import { invariant } from '../../base/invariant.ts';
import { BatchNotes } from '../../cluster/log/batch-notes.ts';
import { sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { isStray } from '../flows/stray-entry.ts';
import { isOpenTcp, isReplied } from '../flows/tcp-tracking.ts';
import type { DataContext } from './context.ts';
import { type Commit, DataEvent } from './messages/channel.ts';
import { WriteResult } from './messages/peer-message.ts';
import { hasStatusOf, isRevised, phaseOf } from './records/merge.ts';
import type { Pending } from './records/pending.ts';

/**
 * The layout of a bucket: the log index of the last operation on one of its keys, and the full key hash and the generation of the last
 * create. `bucketNumbers` is its length.
 */
const [changedAt, createdHash, created, bucketNumbers] = [0, 1, 2, 3];
/**
 * A covered record is kept for up to this long, while it waits for its handshake to end, or for the main thread to submit its row for
 * writing.
 */
const lingerMs = 2_000;

export class Commits {
  readonly #context: DataContext;
  readonly #reader = new OperationReader();
  readonly #key = new FlowKeyProbe();
  /** The buckets, by the hash of the key. All numbers are in one array, so that reading a bucket costs one cache miss. */
  readonly #buckets: Float64Array;
  readonly #mask: number;
  /** The operations up to this log index are not known here, because they came before the start or in a snapshot. */
  #firstIndex = 0;
  #newestGeneration = 0;

  constructor(context: DataContext) {
    const buckets = context.setup.cacheSizes.commits;
    this.#context = context;
    this.#buckets = new Float64Array(bucketNumbers * buckets);
    this.#mask = buckets - 1;
  }

  /** Whether a node that has merged the log up to `index` is sure to have seen every committed change of the key. */
  isCurrent(key: FlowKeyProbe, index: number): boolean {
    return index >= this.#firstIndex && index >= this.#buckets[this.#bucketOf(key) + changedAt]!;
  }

  /** Whether the connection began after every connection whose commit this thread has seen. */
  isNewest(generation: number): boolean {
    return generation > this.#newestGeneration;
  }

  /** Whether the log is known to have had this connection, or a later one of its key. */
  hasLogged(key: FlowKeyProbe, generation: number): boolean {
    const at = this.#bucketOf(key);
    return (
      this.#buckets[at + createdHash] === key.hash && generation <= this.#buckets[at + created]!
    );
  }

  /**
   * Call it at the start and after a snapshot, when the commits up to `index` are not known. It keeps only the records of open, unlogged
   * connections that may be in no other kernel, and reports them to the active node again. A resync finds the other flows.
   */
  restart(index: number): void {
    const { records } = this.#context;
    this.#firstIndex = this.#context.index = index;
    records.forEach((record) => {
      const isOpen = record.entry === 'present' && record.phase <= TcpState.established;
      const isOwn =
        record.source === 'claim' || (record.isLocal && record.result !== WriteResult.taken);
      if (isOpen && isOwn && !record.isLogged) record.reportAgain();
      else records.remove(record);
    });
  }

  apply({ index, operations, generations, revoked, closed }: Commit): void {
    const context = this.#context;
    invariant(index >= context.index, 'commits reach the data thread in the order of the log');
    context.index = index;
    if (operations === undefined) return;
    const keys = new DataView(operations.buffer, operations.byteOffset, operations.length);
    const [notes, resynced] = [new BatchNotes(generations, revoked), new Set<Pending>()];
    for (const reader = this.#reader.reset(operations); reader.next(); ) {
      const { kind } = reader;
      if (kind > OperationKind.delete || kind === OperationKind.touch) continue;
      const key = this.#key.read(keys, reader.keyOffset);
      const known = context.records.find(key);
      const generation = kind === OperationKind.create ? notes.nextGeneration() : 0;
      this.#buckets[this.#bucketOf(key) + changedAt] = index;
      if (generation > 0) this.#noteCreate(key, generation, reader.fields);
      if (known === undefined) continue;
      if (kind === OperationKind.create && generation === 0) resynced.add(known);
      if (kind === OperationKind.create) this.#onCreate(known, reader.fields, generation);
      else if (!known.isLogged) continue;
      else if (kind === OperationKind.delete)
        this.#onDelete(known, notes.takeRevoked(reader.fields));
      else this.#merge(known, reader.fields);
    }
    if (closed !== undefined) this.#applyClosed(closed, notes, resynced);
    context.generations.observe(this.#newestGeneration);
  }

  #bucketOf({ hash }: FlowKeyProbe): number {
    return bucketNumbers * (hash & this.#mask);
  }

  /**
   * Applies the batch's list of connections that closed before their commit. They get no rows, so no delete will follow. This kernel may
   * still have an open entry of such a connection. If there is no record to write the close from, the main thread gets an `ended` event,
   * and treats the entry like that of a deleted row.
   */
  #applyClosed(creates: Uint8Array, notes: BatchNotes, resynced: ReadonlySet<Pending>): void {
    const { records, feed, index, nowMs } = this.#context;
    for (const reader = this.#reader.reset(creates); reader.next(); ) {
      const [key, generation] = [this.#key.set(reader.fields), notes.nextGeneration()];
      const known = records.find(key);
      this.#buckets[this.#bucketOf(key) + changedAt] = index;
      // The batch may have created the tuple's next connection: either with a later generation, or with none if a resync has found the
      // connection.
      if (this.hasLogged(key, generation + 1)) continue;
      this.#noteCreate(key, generation, reader.fields);
      if (known?.generation === generation && resynced.has(known)) records.remove(known);
      else if (known !== undefined && known.generation <= generation)
        this.#onCreate(known, reader.fields, generation);
      if (known === undefined || known.isRemoved || known.entry === 'missing')
        feed.add(DataEvent.ended, reader.fields, generation);
      if (known?.isCovered && known.generation === generation) known.dueMs = nowMs;
    }
  }

  #noteCreate(key: FlowKeyProbe, generation: number, flow: FlowFields): void {
    this.#newestGeneration = Math.max(this.#newestGeneration, generation);
    // An unreplied flow may be a stray entry: one that a packet of an older flow has made in a kernel that lacked that flow (`isStray`).
    // The older flow may still be uncommitted on another firewall. If the stray entry's generation were remembered, `hasLogged` would
    // refuse the older flow.
    if (flow.protocol !== Protocol.tcp && !isReplied(flow)) return;
    this.#buckets[this.#bucketOf(key) + createdHash] = key.hash;
    this.#buckets[this.#bucketOf(key) + created] = generation;
  }

  /**
   * The log has deleted the record's connection. For a protocol other than TCP, that may only be an expiry on the active node. So if
   * packets have used the flow here since, the flow is reported to the active node again.
   */
  #onDelete(record: Pending, isRevoked: boolean): void {
    const isUsed =
      !isRevoked &&
      record.isLocal &&
      !record.isCovered &&
      (record.entry === 'present' || record.entry === 'partial');
    if (isUsed && record.phase === TcpState.none && !this.#context.isActive(record.group))
      record.reportAgain();
    else this.#context.records.remove(record);
  }

  /** @param generation 0 if a resync has found the flow, or a release before 0.3.0 has logged it */
  #onCreate(known: Pending, flow: FlowFields, generation: number): void {
    const { records, generations } = this.#context;
    // After a start, the log's older creates are applied again. This kernel's events may have made a record with the same key meanwhile. If
    // the NAT is the same, the create and the record are of one connection.
    const isReplayed =
      known.generation === 0 &&
      known.isLocal &&
      generations.isBeforeStart(generation) &&
      sameReply(records.read(known), flow);
    const isSame =
      generation === 0 ? known.isLogged : isReplayed || generation === known.generation;
    if (isSame) {
      known.noteLogged();
      this.#merge(known, flow);
    } else if (
      known.isLogged ||
      (generation > known.generation && !isStray(flow, records.read(known)))
    ) {
      records.remove(known);
    } else if (generation === 0 && known.phase > TcpState.established && !isClosingTcp(flow)) {
      if (!sameReply(records.read(known), flow)) records.remove(known);
    }
  }

  #checkCovered(known: Pending, committed: FlowFields): void {
    if (known.isCovered) return;
    const flow = this.#context.records.read(known);
    if (!isRevised(committed, flow)) known.loggedRevision = known.revision;
    const hasAll =
      known.loggedRevision === known.revision &&
      known.loggedPhase >= known.phase &&
      hasStatusOf(committed, flow);
    if (hasAll) known.noteCovered();
  }

  #merge(known: Pending, flow: FlowFields): void {
    const { records, nowMs } = this.#context;
    invariant(known.isLogged, 'a commit is merged only into the record of its own connection');
    const { mode, epoch, forwards } = this.#context.role(known.group);
    // If the log, or the active node of an earlier epoch, has closed this connection, an open flow in a commit must be the tuple's next
    // connection. The record of the closed one is then removed.
    const isEarlier = known.source === 'active' && known.reportedIn > 0 && known.reportedIn < epoch;
    const phase = isEarlier && !known.isLocal ? known.phase : known.loggedPhase;
    if (phase > TcpState.established && isOpenTcp(flow)) {
      records.remove(known);
      return;
    }
    known.loggedPhase = Math.max(known.loggedPhase, phaseOf(flow));
    this.#checkCovered(known, flow);
    if (mode !== 'active') {
      // The commit may have another mark than the record. If the active node already had the record, the commit's mark is the later one.
      const isNewer = known.loggedRevision === known.revision || known.reportedIn === epoch;
      const merged = records.merge(known, {
        flow,
        generation: known.generation,
        revision: isNewer ? known.revision + 1 : 0,
      });
      if (merged === 'rival') {
        records.remove(known);
        return;
      }
      if (isNewer) known.loggedRevision = known.revision;
      // The commit and the record may each have the FIN of one end. The merged record is then closed. The log lacks that state, so the
      // record has to be reported.
      if (merged === 'advanced' && known.phase > known.loggedPhase) known.noteChange(nowMs, 0);
      else this.#checkCovered(known, flow);
      // A standby's entries get an extended timeout, but a packet resets it to the protocol's normal one. So an entry that packets have
      // used is written again, to restore the extension.
      const isUsed = known.isLocal && !(forwards && known.phase === TcpState.lastAck);
      const isDue = merged === 'advanced' || (isUsed && known.isCovered);
      if (isDue && known.entry === 'present') records.unwritten.add(known);
    }
    const waits = mode !== 'active' || known.phase === TcpState.synReceived;
    if (known.isCovered) known.dueMs = nowMs + (waits ? lingerMs : 0);
  }
}
