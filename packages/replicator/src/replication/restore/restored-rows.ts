import {
  ExpectationRecord,
  FlowAttribute,
  type FlowFields,
  FlowRecord,
  OperationWriter,
} from '@raftwall/flow-table';
import type { KernelView, RestoreRecord } from '../../base/ports.ts';
import { TimeSlice } from '../../base/time-slice.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import { sameKey, sameReply } from '../flows/flow-place.ts';
import { isClosingTcp } from '../flows/flow-progress.ts';
import { copyOfFlow } from '../flows/packed-flows.ts';
import { noteReplaced, RowFlag } from '../flows/row-flags.ts';
import { checksWindows } from '../flows/tcp-tracking.ts';
import type { Applier } from '../inject/applier.ts';
import { isEstablishedTcp } from '../kernel/entry-timeouts.ts';
import { FlowKeyList } from '../resync/flow-key-list.ts';
import { secondsAfter } from './outage.ts';

export interface RestoredRowsDependencies
  extends Pick<NodeContext, 'clock' | 'counters' | 'state' | 'table'> {
  readonly kernel: KernelView;
  readonly appliers: readonly Applier[];
  readonly applierOf: (flow: FlowFields) => Applier | undefined;
}

const pageRows = 2_000;
const sliceMs = 5;

/** Queues the stored rows for the appliers, with the outage taken off their timeouts, and takes back those that the log turns out to have ended. */
export class RestoredRows implements RestoreRecord {
  written = 0;
  ended = 0;
  outageSeconds: number;
  readonly #dependencies: RestoredRowsDependencies;
  readonly index: number;
  readonly #keys: FlowKeyList;
  readonly #row = new FlowRecord();
  readonly #touches = new OperationWriter();
  readonly #slice: TimeSlice;

  constructor(index: number, outageSeconds: number, dependencies: RestoredRowsDependencies) {
    const { state, table, clock } = dependencies;
    this.outageSeconds = outageSeconds;
    this.#dependencies = dependencies;
    this.index = index;
    this.#keys = new FlowKeyList(Math.max(state.flowsMax, table.size));
    this.#slice = new TimeSlice(sliceMs, clock);
  }

  /** @param ends from `storedEnds` */
  async writeStored(ends: ReadonlySet<number>): Promise<void> {
    const { table } = this.#dependencies;
    this.ended = ends.size;
    await this.#write((slot) => table.localIndex(slot) <= this.index && !ends.has(slot));
    await this.#writeExpectations();
  }

  /** In place of `writeStored`, if an earlier run has done that. */
  assumeWritten(): void {
    const { table } = this.#dependencies;
    table.forEachPage(0, Number.MAX_SAFE_INTEGER, (slot) => {
      table.readKey(slot, this.#row);
      this.#keys.add(this.#row);
    });
  }

  /** Writes the rows that only other members had stored. Their age is not known, so the whole time since this node's last sync counts. */
  async writeNewer(outageSeconds: number): Promise<void> {
    this.outageSeconds = outageSeconds;
    const { table } = this.#dependencies;
    await this.#write((slot) => table.localIndex(slot) > this.index);
  }

  /** Call it when the table has caught up with the log. */
  async deleteOutdated(): Promise<void> {
    const { table } = this.#dependencies;
    while (this.#keys.count > 0 && this.#mayWrite) {
      const changed = this.#keys.takePage().filter((key) => {
        const slot = table.find(key);
        return slot < 0 || table.localIndex(slot) > this.index;
      });
      if (changed.length > 0) await this.#followLog(changed);
      if (this.#slice.isOver) await this.#slice.next();
    }
  }

  /** false while a snapshot replaces the table. */
  get #mayWrite(): boolean {
    return this.#dependencies.appliers.every(({ mode }) => mode === 'addOnly');
  }

  async #write(isDue: (slot: number) => boolean): Promise<void> {
    const { table, appliers, counters } = this.#dependencies;
    const createsBefore = counters.kernelCreates;
    for (const { timeouts } of appliers) timeouts.outageSeconds = this.outageSeconds;
    try {
      // The kernel refuses a related flow before its master.
      for (const master of [0, FlowAttribute.master]) {
        for (let cursor = 0; cursor >= 0 && this.#mayWrite; ) {
          this.#touches.reset();
          cursor = table.forEachPage(cursor, pageRows, (slot) => {
            if ((table.attributes(slot) & FlowAttribute.master) === master && isDue(slot))
              this.#queue(slot);
          });
          table.apply(this.#touches.view());
          await this.#drained();
          if (this.#slice.isOver) await this.#slice.next();
        }
      }
    } finally {
      for (const { timeouts } of appliers) timeouts.outageSeconds = null;
      this.written += counters.kernelCreates - createsBefore;
    }
  }

  /** A row that has been in this kernel is either still there, or has ended since. */
  #queue(slot: number): void {
    const { table, applierOf } = this.#dependencies;
    const row = this.#row;
    if (table.localFlags(slot) & RowFlag.seenInKernel) return;
    table.read(slot, row);
    const applier = applierOf(row);
    if (applier === undefined) return;
    const leftSeconds = secondsAfter(this.outageSeconds, row, applier.timeouts);
    if (leftSeconds === 0) {
      this.ended += 1;
      return;
    }
    // Deadlines are not replicated. With the old one, a promotion would give the entry its time back.
    row.timeoutSeconds = leftSeconds;
    if (!isEstablishedTcp(row)) this.#touches.touch(row);
    this.#keys.add(row);
    applier.enqueue(slot);
  }

  async #writeExpectations(): Promise<void> {
    const { state, table, applierOf } = this.#dependencies;
    for (const stored of state.expectations.values()) {
      const master = table.find(stored.master);
      if (master < 0 || !(table.localFlags(master) & RowFlag.inKernel)) continue;
      const expectation = new ExpectationRecord().copyFrom(stored);
      expectation.timeoutSeconds -= this.outageSeconds;
      table.read(master, this.#row);
      if (expectation.timeoutSeconds > 0)
        applierOf(this.#row)?.expectationChanged(expectation, 'expected');
    }
    await this.#drained();
  }

  async #followLog(keys: readonly FlowRecord[]): Promise<void> {
    const { kernel, table } = this.#dependencies;
    const row = this.#row;
    const [ended, marked]: [FlowFields[], FlowFields[]] = [[], []];
    await kernel.lookup(keys, 'original', (at, entry, isAhead) => {
      // Packets may have opened the tuple's next connection here. Only such an entry checks its TCP windows.
      if (isAhead || !sameKey(entry, keys[at]!) || checksWindows(entry) || !this.#mayWrite) return;
      const slot = table.find(entry);
      if (slot >= 0) table.read(slot, row);
      if (slot < 0 || !sameReply(row, entry) || (isClosingTcp(row) && !isClosingTcp(entry))) {
        ended.push(copyOfFlow(entry));
        if (slot >= 0) noteReplaced(table, slot);
      } else if (row.attributes & FlowAttribute.mark && row.mark !== entry.mark)
        marked.push(copyOfFlow(row));
    });
    await Promise.all([kernel.order(Reason.delete, ended), kernel.order(Reason.mark, marked)]);
  }

  async #drained(): Promise<void> {
    await Promise.all(this.#dependencies.appliers.map((it) => it.drained()));
  }
}
