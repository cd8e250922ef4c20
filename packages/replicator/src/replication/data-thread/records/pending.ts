/**
 * A pending record is a connection of which this node knows more than the log does. Its own kernel has reported a change, or another firewall
 * has sent one ahead of the commit. While a key has a record, the kernel's entry normally follows the record, and not the key's row, which is
 * the committed flow in the replicated table. `isRecordNewer` in `planner/plan-row.ts` has the exceptions: for example, the row may restore an
 * entry that the kernel lacks.
 *
 * Three states describe a record. They change independently of each other.
 *
 * `stage`: whether the log still needs something from the record.
 *
 *     (new) ──> ahead ──── a commit has all of the record ───> covered ──> removed at `dueMs`
 *               │  ^ ^─────────── a packet changes it ───────────┘
 *               v  │
 *               young     only on the active node, for the first 200 ms of a connection
 *
 * `log`: what the log knows of the connection. It only moves to the right, and may skip `proposed`.
 *
 *     unlogged ── the active node has sent it ──> proposed ── its create is committed ──> logged
 *
 * `entry`: what this kernel has under the key.
 *
 *     missing <──> present ──> deleted        A record from a packet starts as `present`, or as `partial` until its look-up.
 *
 * Invariants:
 * - A record is of one connection: its key and its `generation` never change. The tuple's next connection gets a new record.
 * - `phase` never goes back, so a late message cannot reopen a closed connection.
 * - A young record is not logged. The main thread has not received the record yet, so no create for it can be in the log.
 * - A removed record has no flow. Code that keeps a record across an `await` checks `isRemoved`.
 *
 * Example: fw1 is active, and its kernel reports a SYN-ACK. fw1 makes a record (young, unlogged, present) and sends it to fw2. There it starts
 * as (ahead, proposed, missing), and becomes `present` when fw2 has created the kernel entry. After 200 ms fw1 passes its record to the main
 * thread (ahead), which proposes it. The commit makes both records (covered, logged), and both are removed. From then on the row decides.
 */
import { TcpState } from '@raftwall/netlink/constants';
import { invariant } from '../../../base/invariant.ts';
import { WriteResult } from '../messages/peer-message.ts';

/**
 * - `young`: the record waits in `YoungConnections`, and the connection's events are merged into it instead of going to the main thread.
 * - `ahead`: the log lacks some of the record. This node resends the record until the active node has received it.
 * - `covered`: the log has all of the record, or the active node has refused it as obsolete. The record only waits to be removed.
 */
type Stage = 'young' | 'ahead' | 'covered';

/**
 * - `unlogged`: no commit has created the connection.
 * - `proposed`: as `unlogged`, but this record, or an unlogged earlier record of its key, came from the active node. So a create may still
 *   be committed, even after an election.
 * - `logged`: the log has created the connection. Later operations on the key are of this connection too.
 */
type LogState = 'unlogged' | 'proposed' | 'logged';

/**
 * - `missing`: the kernel has no entry of this connection. It may still have the entry of the tuple's earlier connection.
 * - `partial`: the kernel has the entry, but its events lacked attributes. A look-up is about to complete the record.
 * - `present`: the kernel has the entry.
 * - `deleted`: the connection has ended in this kernel, or the tuple's next one has begun. The writer must not create the entry again.
 */
type EntryState = 'missing' | 'partial' | 'present' | 'deleted';

/**
 * Where a record of another firewall came from. The source decides which kernel entries the record may replace.
 * - `active`: the active node, which decides when two flows want one tuple.
 * - `claim`: a firewall that holds the connection's first reply until this kernel has the flow.
 * - `peer`: any other firewall. A record from this kernel's own events has this value too.
 */
type Source = 'peer' | 'active' | 'claim';

/** The flow itself is packed in `PendingRecords`. */
export class Pending {
  /** The hash of the flow's key. */
  readonly hash: number;
  /** The position of the flow's traffic group. */
  readonly group: number;
  /** Tells this connection from the others with the same key; a later one has a higher number. 0: the connection that the log has. */
  readonly generation: number;
  /** Where `PendingRecords` keeps the flow; -1 once the record is removed. */
  cell: number;
  /** The records that were added before and after this one. */
  older: Pending | undefined = undefined;
  newer: Pending | undefined = undefined;

  stage: Stage = 'ahead';
  log: LogState;
  entry: EntryState = 'missing';
  source: Source = 'peer';
  /** Whether packets have used the connection's entry in this kernel. */
  packets: 'elsewhere' | 'here' = 'elsewhere';
  /** `closed`: the key's previous record was of a closing connection, whose entry in this kernel may still be open. */
  predecessor: 'none' | 'closed' = 'none';
  /** `backlog`: the kernel writer's time slice ended before this record was written, so the record waits for a later slice. */
  queue: 'current' | 'backlog' = 'current';

  /** The TCP state as `phaseOf` gives it; 0 for other protocols. */
  phase = 0;
  /** The time of the last change of the mark or the labels (`GenerationClock`). In a merge, the values with the higher revision win. */
  revision = 0;
  /** The `phase` and the `revision` that the log has. They are kept here because a committed update has only the attributes that changed. */
  loggedPhase = 0;
  loggedRevision = -1;
  /** The last epoch in which this node, as the active node, has begun to log the connection; 0 if none. */
  openedIn = 0;
  /** The last epoch whose active node has received the record in its present state. Each change of the record resets this field to 0. */
  reportedIn = 0;
  /**
   * The `WriteResult` of the record's last write to this kernel. If this firewall holds the flow's first reply (mode `sync`), the field
   * becomes `taken` when another firewall has written the record to its kernel.
   */
  result: number = WriteResult.later;
  changedAtMs = 0;
  /** When the record is next sent to the active node or, if it is covered, when it is removed. */
  dueMs = 0;

  /** @param earlier the record of the same key that this one replaces */
  constructor(hash: number, cell: number, group: number, generation: number, earlier?: Pending) {
    this.hash = hash;
    this.cell = cell;
    this.group = group;
    this.generation = generation;
    this.log = generation === 0 ? 'logged' : 'unlogged';
    if (earlier === undefined) return;
    if (earlier.log === 'proposed') this.noteProposed();
    const isClosing = earlier.entry === 'present' && earlier.phase > TcpState.established;
    if (isClosing) this.predecessor = 'closed';
    else if (earlier.entry === 'missing') this.predecessor = earlier.predecessor;
  }

  get isRemoved(): boolean {
    return this.cell < 0;
  }

  get isLogged(): boolean {
    return this.log === 'logged';
  }

  get isCovered(): boolean {
    return this.stage === 'covered';
  }

  /** Packets have used the entry in this kernel. */
  get isLocal(): boolean {
    return this.packets === 'here';
  }

  /**
   * Call it when the record has changed in a way that the log lacks.
   *
   * @param repeatMs the delay until the record is sent to the active node again
   */
  noteChange(nowMs: number, repeatMs: number): void {
    if (this.stage === 'covered') this.stage = 'ahead';
    this.reportedIn = 0;
    this.changedAtMs = nowMs;
    this.dueMs = nowMs + repeatMs;
  }

  /** Makes the next `Reports.sweep` send the record to the active node again. */
  reportAgain(): void {
    this.reportedIn = 0;
    this.dueMs = 0;
  }

  noteYoung(): void {
    invariant(this.stage === 'ahead' && !this.isLogged, 'only an unlogged connection is young');
    this.stage = 'young';
  }

  noteProposed(): void {
    if (this.log === 'unlogged') this.log = 'proposed';
  }

  noteLogged(): void {
    invariant(this.stage !== 'young', 'the log has no connection that is still young');
    this.log = 'logged';
  }

  noteCovered(): void {
    invariant(this.stage !== 'young', 'a young record has yet to reach the log');
    this.stage = 'covered';
  }

  notePhase(phase: number): void {
    invariant(phase >= this.phase, 'a connection never goes back within its generation');
    this.phase = phase;
  }
}
