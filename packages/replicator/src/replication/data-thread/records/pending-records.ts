import assert from 'node:assert/strict';
import {
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
  OperationCells,
  OperationKind,
  PROBE_WORDS_MAX,
} from '@raftwall/flow-table';
import { KernelEventKind } from '../../../base/ports.ts';
import type { RecordWriter } from '../messages/record-list.ts';
import { type Merged, merge, phaseOf, type Version } from './merge.ts';
import { Pending } from './pending.ts';
import { RecordSet } from './record-set.ts';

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
    const record = new Pending(
      key.hash,
      this.#free.pop() ?? this.#newCell(),
      group,
      generation,
      earlier,
    );
    record.revision = revision;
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
    this.#flows.set(record.cell, OperationKind.create, key, flow);
    record.notePhase(phaseOf(flow));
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
    record.queue = 'current';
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
