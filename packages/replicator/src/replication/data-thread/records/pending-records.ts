import assert from 'node:assert/strict';
import {
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
  OperationCells,
  OperationKind,
  PROBE_WORDS_MAX,
} from '@raftwall/flow-table';
import { TcpState } from '@raftwall/netlink/constants';
import { KernelEventKind } from '../../../base/ports.ts';
import { WriteResult } from '../messages/peer-message.ts';
import type { RecordWriter } from '../messages/record-list.ts';
import { type Merged, merge, phaseOf, type Version } from './merge.ts';
import { RecordSet } from './record-set.ts';

/** A connection of which this node knows more than the log, or did a moment ago. Its flow is packed in `PendingRecords`. */
export class Pending {
  readonly hash: number;
  readonly group: number;
  readonly generation: number;
  /** -1 once it is removed. */
  cell: number;
  /** Its neighbours in the order of age. */
  older: Pending | undefined = undefined;
  newer: Pending | undefined = undefined;
  revision = 0;
  phase = 0;
  /** The log has created this connection, so its later operations on the key are of this connection too. */
  isLogged: boolean;
  /** As far as the log has them. An update has only the attributes that have changed. */
  loggedPhase = 0;
  loggedRevision = -1;
  /** The log has all of the record. */
  isCovered = false;
  /** `partial`: present, and about to be looked up. `deleted`: the connection has ended in this kernel, which forwards. */
  entry: 'missing' | 'partial' | 'present' | 'deleted' = 'missing';
  /** Who opened it, which decides the entries that it may displace. */
  source: 'peer' | 'active' | 'claim' = 'peer';
  /** It has replaced a record whose close the kernel may still lack. */
  followsClose = false;
  /** The active node has sent it, or the uncommitted record that it has replaced. So a create may be committed even after an election. */
  isProposed = false;
  /** Packets have used its entry here. */
  isLocal = false;
  /** It waits in `YoungConnections`. */
  isYoung = false;
  /** It is unwritten, and the writer has had no time for it in an earlier turn. */
  isBacklog = false;
  /** Of the last write, here or for a held reply. */
  result: number = WriteResult.later;
  /** The last epoch whose active node has got the connection, and the last that has got all of the record. */
  openedIn = 0;
  reportedIn = 0;
  changedAtMs = 0;
  /** When it is repeated or, if it is covered, removed. */
  dueMs = 0;

  constructor(hash: number, cell: number, group: number, generation: number) {
    this.hash = hash;
    this.cell = cell;
    this.group = group;
    this.generation = generation;
    this.isLogged = generation === 0;
  }

  get isRemoved(): boolean {
    return this.cell < 0;
  }

  /** The log lacks something again. */
  noteChange(nowMs: number, repeatMs: number): void {
    this.isCovered = false;
    this.reportedIn = 0;
    this.changedAtMs = nowMs;
    this.dueMs = nowMs + repeatMs;
  }
}

/** Beyond it the oldest records are dropped, and left to a resync. */
export const pendingMax = 65_536;

/** The one table of pending records, with at most one for each key. While a key has one, that decides its entry, and the row does not. */
export class PendingRecords {
  /** Those that wait for the kernel, and for the other firewalls. */
  readonly unwritten = new RecordSet<Pending>();
  readonly unsent = new RecordSet<Pending>();
  /** The active node's closes and marks, or a steering owner's closes. They are sent together, and the first after a silence at once. */
  readonly gathered = new RecordSet<Pending>();
  /** Chains of cells, each as its number plus 1. Most keys have no record, and one read shows that. */
  readonly #buckets: Int32Array;
  readonly #mask: number;
  readonly #beforeRemoval: (record: Pending) => void;
  readonly #chained: number[] = [];
  readonly #byCell: (Pending | undefined)[] = [];
  readonly #flows = new OperationCells();
  readonly #free: number[] = [];
  readonly #probe = new FlowKeyProbe();
  readonly #known = { flow: new FlowRecord(), generation: 0, revision: 0 };
  #keys = new Uint32Array(16 * PROBE_WORDS_MAX);
  #cells = 0;
  #oldest: Pending | undefined;
  #newest: Pending | undefined;

  constructor(buckets: number, beforeRemoval: (record: Pending) => void = () => {}) {
    this.#beforeRemoval = beforeRemoval;
    this.#buckets = new Int32Array(buckets);
    this.#mask = buckets - 1;
  }

  get size(): number {
    return this.#cells - this.#free.length;
  }

  find(key: FlowKeyProbe): Pending | undefined {
    let link = this.#buckets[key.hash & this.#mask]!;
    for (; link > 0; link = this.#chained[link - 1]!) {
      if (key.isStored(this.#keys, (link - 1) * PROBE_WORDS_MAX)) return this.#byCell[link - 1];
    }
    return undefined;
  }

  /** Takes the place of the key's record. */
  add(key: FlowKeyProbe, group: number, { flow, generation, revision }: Version): Pending {
    const earlier = this.find(key);
    if (earlier !== undefined) this.remove(earlier);
    const record = new Pending(key.hash, this.#free.pop() ?? this.#newCell(), group, generation);
    record.revision = revision;
    record.isProposed = earlier?.isProposed === true && !earlier.isLogged;
    record.followsClose =
      earlier?.entry === 'missing'
        ? earlier.followsClose
        : earlier?.entry === 'present' && earlier.phase > TcpState.established;
    this.#chained[record.cell] = this.#buckets[key.hash & this.#mask]!;
    this.#buckets[key.hash & this.#mask] = record.cell + 1;
    this.#byCell[record.cell] = record;
    this.#link(this.#newest, record);
    this.#newest = record;
    key.store(this.#keys, record.cell * PROBE_WORDS_MAX);
    this.store(record, flow);
    return record;
  }

  /** After `replaced`, the caller adds a new record. */
  merge(record: Pending, incoming: Version): Merged {
    const known = this.#known;
    this.read(record);
    known.generation = record.generation;
    known.revision = record.revision;
    const merged = merge(known, incoming);
    if (merged === 'advanced') this.store(record, known.flow);
    if (merged !== 'replaced') record.revision = known.revision;
    return merged;
  }

  /** Without `into`, the flow is valid until the next call. */
  read(record: Pending, into: FlowRecord = this.#known.flow): FlowRecord {
    assert(!record.isRemoved, 'a removed record is read');
    this.#flows.read(record.cell, into);
    return into;
  }

  /** Packs the record as a `state` message has it. */
  writeTo(writer: RecordWriter, { cell, generation, isLogged, revision }: Pending): void {
    assert(cell >= 0, 'a removed record is sent');
    writer.addPacked(this.#flows, cell, isLogged ? 0 - generation : generation, revision);
  }

  /** Packs the record as the event that opens its connection for the log. */
  writeEvent(writer: RecordWriter, { cell, generation }: Pending): void {
    assert(cell >= 0, 'a removed record is passed on');
    writer.addPacked(this.#flows, cell, KernelEventKind.update, generation);
  }

  store(record: Pending, flow: FlowFields): void {
    const key = this.#probe.load(this.#keys, record.cell * PROBE_WORDS_MAX);
    const phase = phaseOf(flow);
    assert(phase >= record.phase, 'a connection goes back within its generation');
    this.#flows.set(record.cell, OperationKind.create, key, flow);
    record.phase = phase;
  }

  remove(record: Pending): void {
    assert(!record.isRemoved, 'a record is removed twice');
    this.#beforeRemoval(record);
    const bucket = record.hash & this.#mask;
    const chained = this.#chained;
    let before = this.#buckets[bucket]! - 1;
    if (before === record.cell) this.#buckets[bucket] = chained[before]!;
    else {
      while (chained[before] !== record.cell + 1) before = chained[before]! - 1;
      chained[before] = chained[record.cell]!;
    }
    this.#link(record.older, record.newer);
    record.older = record.newer = this.#byCell[record.cell] = undefined;
    this.#free.push(record.cell);
    this.unwritten.delete(record);
    this.unsent.delete(record);
    this.gathered.delete(record);
    record.cell = -1;
    record.isBacklog = false;
  }

  /** Oldest first. `visit` may remove its record. */
  forEach(visit: (record: Pending) => void): void {
    for (let record = this.#oldest; record !== undefined; ) {
      const { newer } = record;
      visit(record);
      record = newer;
    }
  }

  #link(older: Pending | undefined, newer: Pending | undefined): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }

  #newCell(): number {
    if (this.#cells * PROBE_WORDS_MAX === this.#keys.length) {
      const grown = new Uint32Array(2 * this.#keys.length);
      grown.set(this.#keys);
      this.#keys = grown;
    }
    return this.#cells++;
  }
}
