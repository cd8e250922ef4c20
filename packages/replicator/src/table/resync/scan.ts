import {
  FlowAttribute,
  FlowDigest,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import type { KeyMemory } from '../../flows/key-memory.ts';
import { changeFlags, SlotFlag } from '../../flows/local-flag.ts';
import { checksWindows } from '../../flows/tcp-tracking.ts';
import { isEstablishedTcp } from '../../path/hold.ts';
import type { KernelEntryCursor } from '../../ports.ts';
import type { CaptureParts } from '../capture/capture.ts';
import type { TimeSlice } from './time-slice.ts';

/** The authoritative side: the active node's `kernel`, a standby's `table`, or `none` if differences are only noted. */
export type Truth = 'kernel' | 'table' | 'none';

/** Sees every entry of a scan's dump. */
export interface DumpObserver {
  /** @param isInTable Whether the flow is of the scan's group, passes the filter, and has a row. */
  onEntry(entry: FlowFields, isInTable: boolean): void;
  /** Called only if the scan has seen the whole kernel. */
  onEnd(): void;
}

export interface ScanContext extends CaptureParts {
  /** The flows that have had an event since the scan began. */
  readonly touched: KeyMemory;
  readonly slice: TimeSlice;
  /** Whether the role has changed, or too many flows have. The scan then proves nothing. */
  readonly isOver: () => boolean;
  /** Packets pass both this kernel and another. */
  readonly isShared: boolean;
}

const { dumped, inKernel, seenInKernel, missedOnce, destroyedHere, queued } = SlotFlag;

/**
 * One walk through a dump of the kernel, and then through the table. A subclass decides what each finding means. A dump takes time, so it is
 * *outdated* for a flow that has had a commit or an event meanwhile.
 */
export abstract class Scan<Context extends ScanContext = ScanContext> {
  /** The flows that were missing, different and extra on the side that is repaired. */
  readonly counts = { created: 0, updated: 0, deleted: 0 };
  readonly progress = { entries: 0, entriesExpected: 0, rows: 0, rowsExpected: 0 };
  /** The dump has shown a flow whose timeout packets renew without an event. */
  hasTimedFlows = false;
  /** `isUnfinished`: repairs remain. `isUnclean`: there are extra entries that may not be deleted yet. */
  isUnfinished = false;
  isUnclean = false;
  protected readonly context: Context;
  protected readonly row = new FlowRecord();
  protected readonly key = new FlowKeyProbe();
  /** Of the entries that have a row. null once a difference is known, which saves hashing the rest. */
  protected digest: FlowDigest | null = new FlowDigest();
  readonly #startIndex: number;

  constructor(context: Context) {
    this.context = context;
    this.progress.entriesExpected = context.kernel.count();
    this.progress.rowsExpected = context.table.size;
    this.#startIndex = context.appliedIndex();
  }

  async run(observer: DumpObserver | null): Promise<void> {
    const { kernel, table, slice, isOver } = this.context;
    let isDumpWhole = false;
    try {
      await kernel.dump((page) => (isOver() ? undefined : this.#onPage(page, observer)));
      await this.afterDump();
      isDumpWhole = true;
    } finally {
      // Half a dump leaves flags too.
      await slice.walk(
        table,
        (slot) => this.#onRow(slot, isDumpWhole),
        () => this.afterPage(),
      );
    }
    if (isOver()) return;
    observer?.onEnd();
    this.#compareDigests();
  }

  /** An entry and its row, which is in `row`. */
  protected abstract onPair(slot: number, entry: FlowFields, isOutdated: boolean): void;
  /** An entry without a row. @returns whether the table is about to have it */
  protected abstract onExtra(entry: FlowFields, isOutdated: boolean): boolean;
  /** A row without an entry, unless it has changed meanwhile. */
  protected abstract onMissing(slot: number, hasEvent: boolean): void;
  /** A row that the replication filter no longer takes, or of another group. */
  protected onOutsider(): void {}
  protected afterPage(): void | Promise<void> {}
  protected afterDump(): void | Promise<void> {}

  /** They may show a difference that no single flow has shown. With several groups, the dump's lacks the other groups. */
  #compareDigests(): void {
    const { table, selectors, counters, logger } = this.context;
    this.#checkDigest();
    if (this.digest === null || !selectors.isWhole) return;
    counters.kernelDigestsCompared += 1;
    if (this.digest.summary().identities === table.digest().identities) return;
    counters.kernelDigestsDifferent += 1;
    logger.warn({}, 'The kernel and the table have different digests after a resync');
  }

  #checkDigest(): void {
    const { touched, appliedIndex } = this.context;
    if (!touched.isEmpty || appliedIndex() !== this.#startIndex) this.digest = null;
  }

  #onPage(page: KernelEntryCursor, observer: DumpObserver | null): void | Promise<void> {
    const { table, domain } = this.context;
    const nowMs = table.nowMs();
    this.#checkDigest();
    while (page.next()) {
      this.progress.entries += 1;
      const isInTable = domain.contains(page.entry) && this.#onEntry(page.entry, nowMs);
      observer?.onEntry(page.entry, isInTable);
    }
    return this.afterPage();
  }

  #onEntry(entry: FlowFields, nowMs: number): boolean {
    const { table, touched } = this.context;
    const slot = table.findProbe(this.key.set(entry));
    const hasEvent = !touched.isEmpty && touched.has(this.key);
    this.hasTimedFlows ||= slot < 0 || !isEstablishedTcp(entry);
    if (slot < 0) return this.onExtra(entry, hasEvent);
    const isRowNewer = this.#isRowNewer(slot);
    table.read(slot, this.row, nowMs);
    // A related flow that has outlived its master is created without it.
    if (isRowNewer || this.row.attributes & ~entry.attributes & FlowAttribute.master)
      this.digest = null;
    this.digest?.add(entry);
    // Beside a newer row, the entry may be of the tuple's earlier connection.
    const found = isRowNewer ? 0 : inKernel | seenInKernel;
    const windows = checksWindows(entry) ? SlotFlag.checksWindows : 0;
    changeFlags(table, slot, dumped | found | windows, missedOnce | destroyedHere);
    this.onPair(slot, entry, hasEvent || isRowNewer);
    return true;
  }

  #onRow(slot: number, isDumpWhole: boolean): void {
    const { table, domain, touched, isOver } = this.context;
    this.progress.rows += 1;
    if (table.localFlags(slot) & dumped) changeFlags(table, slot, 0, dumped);
    else if (isDumpWhole && !isOver()) {
      this.digest = null;
      table.read(slot, this.row);
      if (!domain.contains(this.row)) this.onOutsider();
      else if (!this.#isRowNewer(slot))
        this.onMissing(slot, !touched.isEmpty && touched.has(table.readProbe(slot, this.key)));
    }
  }

  #isRowNewer(slot: number): boolean {
    const { table } = this.context;
    return table.localIndex(slot) > this.#startIndex || (table.localFlags(slot) & queued) !== 0;
  }
}
