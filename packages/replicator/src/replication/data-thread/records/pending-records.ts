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

/** The limit on the number of pending records. Beyond it the oldest records are dropped, and a resync has to find their flows. */
export const pendingMax = 65_536;

/**
 * The table of pending records, with at most one for each key. A record is a connection of which this node knows more than the log does
 * (`pending.ts`). While a key has a record, its kernel entry normally follows the record, and not the committed flow.
 */
export class PendingRecords {
  /** The records that have yet to be written to this kernel, and those that have yet to be sent to the other firewalls. */
  readonly unwritten = new RecordSet<Pending>();
  readonly unsent = new RecordSet<Pending>();
  /**
   * Records that are not urgent, and are sent to the other firewalls in batches: the active node's closes and mark changes or, with
   * steering, this firewall's closes. The first record after a quiet period is sent at once.
   */
  readonly gathered = new RecordSet<Pending>();
  /**
   * The hash table. Each record is stored in a numbered cell. A bucket has the number of its chain's first cell plus 1, or 0 if it is
   * empty, and `#chained` links each cell to the next in the same way. Most keys have no record, and one read of the bucket shows that.
   */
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

  /** Adds a record for the key, and removes the one that the key had. */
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

  /** Merges `incoming` into the record. If the result is `replaced`, the record is unchanged, and the caller has to `add` a new one. */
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

  /** Unpacks the record's flow. Without `into`, the result is a shared buffer, which the next `read` or `merge` overwrites. */
  read(record: Pending, into: FlowRecord = this.#known.flow): FlowRecord {
    assert(!record.isRemoved, 'a removed record is read');
    this.#flows.read(record.cell, into);
    return into;
  }

  /** Packs the record for a `state` message to another firewall (`MessageKind.state`). */
  writeTo(writer: RecordWriter, { cell, generation, isLogged, revision }: Pending): void {
    assert(cell >= 0, 'a removed record is sent');
    writer.addPacked(this.#flows, cell, isLogged ? 0 - generation : generation, revision);
  }

  /** Packs the record as the event from which the main thread logs a new connection. */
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
