import {
  FlowAttribute,
  FlowDigest,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { Protocol, TcpState } from '@raftwall/netlink/constants';
import type { KernelEntryCursor, PageReader } from '../../base/ports.ts';
import { readEvents } from '../../base/tasks.ts';
import type { TimeSlice } from '../../base/time-slice.ts';
import type { Capture } from '../capture/capture.ts';
import { sameKey } from '../flows/flow-place.ts';
import type { KeyMemory } from '../flows/key-memory.ts';
import { isOffloaded } from '../flows/offload.ts';
import { noteDumped, noteScanned, RowFlag } from '../flows/row-flags.ts';
import { checksWindows } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import { FlowKeyList } from './flow-key-list.ts';

/** The authoritative side of a resync: the active node's `kernel`, a standby's `table`, or `none` if differences are only noted. */
export type Truth = 'kernel' | 'table' | 'none';

/** Sees every entry of a scan's dump. */
export interface DumpObserver {
  /** @param isInTable Whether the flow is of the scan's group, passes the filter, and has a row: a committed flow in the table. */
  onEntry(entry: FlowFields, isInTable: boolean): void;
  /** Called only if the scan has seen the whole kernel. */
  onEnd(): void;
}

export interface ScanContext
  extends Pick<
    GroupContext,
    | 'appliedIndex'
    | 'clock'
    | 'counters'
    | 'domain'
    | 'kernel'
    | 'logger'
    | 'options'
    | 'revoked'
    | 'selectors'
    | 'table'
  > {
  readonly applier: Applier;
  readonly capture: Capture;
  /** The flows that have had an event since the scan began. */
  readonly touched: KeyMemory;
  readonly slice: TimeSlice;
  /** Whether the scan is abandoned, because the role has changed or too many flows have had events. Its results then prove nothing. */
  readonly isOver: () => boolean;
  /** Whether the traffic group's packets pass both this firewall and another. */
  readonly isShared: boolean;
  /** A partial scan makes no dump. It looks up only the rows that are near their expiry, or that the kernel may lack. */
  readonly isPartial: boolean;
}

const { dumped, inKernel, missedOnce, destroyedHere, needsRestore, queued } = RowFlag;
/** A row with less time left than this is *near* its expiry, and a partial scan looks it up. Other rows can wait for the next full scan. */
const nearSeconds = 1_200;

/**
 * One walk through a dump of the kernel, and then through the table. A subclass decides what each finding means. A dump takes time, so it is
 * *outdated* for a flow that has had a commit or an event meanwhile.
 */
export abstract class Scan<Context extends ScanContext = ScanContext> {
  /** The flows that were missing, different and extra on the side that is repaired. */
  readonly counts = { created: 0, updated: 0, deleted: 0 };
  readonly progress = { entries: 0, entriesExpected: 0, rows: 0, rowsExpected: 0 };
  /**
   * How many entries have no row, and how many rows are near their expiry. Packets can renew such flows without an event, so later scans
   * have to check them again.
   */
  extras = 0;
  nearRows = 0;
  /** The shortest remaining timeout among the entries whose rows are not near their expiry. */
  farSeconds = Infinity;
  /** Whether the kernel has an entry in which packets can change more than the timeout without an event (see `changesSilently`). */
  hasSilentFlows = false;
  /** `isUnfinished`: repairs remain. `isUnclean`: there are entries without a row that may not be deleted yet. */
  isUnfinished = false;
  isUnclean = false;
  /**
   * Whether some of the entries that make the scan `isUnclean` are unused copies: raftwall has created them, and no packet has passed them.
   */
  hasCopiesLeft = false;
  protected readonly context: Context;
  protected readonly row = new FlowRecord();
  protected readonly key = new FlowKeyProbe();
  /** For `onPair`: the flags that the row had before this scan changed them. */
  protected flagsBefore = 0;
  /** The digest of the dumped entries that have a row. null once a difference is known, which saves hashing the rest. */
  protected digest: FlowDigest | null = new FlowDigest();
  /** The keys of flows without a row that a partial scan checks too. */
  protected readonly watched: FlowKeyList | null = null;
  readonly #startIndex: number;

  constructor(context: Context) {
    this.context = context;
    this.progress.entriesExpected = context.kernel.count();
    this.progress.rowsExpected = context.table.size;
    this.#startIndex = context.appliedIndex();
  }

  async run(observer: DumpObserver | null): Promise<void> {
    const { kernel, table, slice, isOver } = this.context;
    if (this.context.isPartial) return await this.#lookUpNear();
    let isDumpWhole = false;
    try {
      const onPage: PageReader = (page) => (isOver() ? undefined : this.#onPage(page, observer));
      await kernel.dump(onPage, slice.rest);
      // A dump makes the kernel destroy its expired entries. Their events are handled before the rows are judged.
      await readEvents(kernel, this.context.clock);
      await this.afterDump();
      isDumpWhole = true;
    } finally {
      // The table is walked even after a failed dump, to clear the flag `dumped` of the rows that the dump has reached.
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

  /** Waits for the repairs that `run` has queued. After that, `counts` are final. */
  async finishRepairs(): Promise<void> {}

  /** Whether the scan has found differences that no event or commit explains. There may then be more, so the next resync is a full one too. */
  get hasSurprises(): boolean {
    return false;
  }

  /** Called for an entry that has a row. `this.row` holds that row. */
  protected abstract onPair(slot: number, entry: FlowFields, isOutdated: boolean): void;
  /** Called for an entry that has no row. @returns whether the flow is about to get a row */
  protected abstract onExtra(entry: FlowFields, isOutdated: boolean): boolean;
  /** Called for a row that has no entry, unless the row has changed since the scan began. `this.row` holds the row. */
  protected abstract onMissing(slot: number, hasEvent: boolean): void;
  /** Called for a row that the replication filter now excludes, or that belongs to another traffic group. `this.row` holds the row. */
  protected onOutsider(): void {}
  protected afterPage(): void | Promise<void> {}
  protected afterDump(): void | Promise<void> {}

  async #lookUpNear(): Promise<void> {
    const { table, domain, slice, options } = this.context;
    const [due, startMs] = [new FlowKeyList(options.resync.deletesMax), table.nowMs()];
    this.digest = null;
    await slice.walk(table, (slot) => {
      const flags = table.localFlags(slot) & (inKernel | missedOnce | destroyedHere | needsRestore);
      if (flags === inKernel && !this.#isNear(slot, startMs)) return;
      table.read(slot, this.row, startMs);
      if (domain.contains(this.row)) due.add(this.row);
    });
    await this.#lookUp(due, () => true);
    if (this.watched !== null) await this.#lookUp(this.watched, (flow) => table.find(flow) < 0);
  }

  async #lookUp(keys: FlowKeyList, isWanted: (flow: FlowFields) => boolean): Promise<void> {
    const { kernel, table, domain, slice, clock, isOver } = this.context;
    while (keys.count > 0 && !isOver()) {
      const [flows, nowMs] = [keys.takePage().filter(isWanted), table.nowMs()];
      const isWhole = await kernel
        .lookup(
          flows,
          'original',
          (at, it) => sameKey(it, flows[at]!) && domain.contains(it) && this.#onEntry(it, nowMs),
        )
        .then(
          () => true,
          () => false,
        );
      this.isUnfinished ||= !isWhole;
      await readEvents(kernel, clock);
      for (const slot of flows.map((it) => table.find(it)))
        if (slot >= 0) this.#onRow(slot, isWhole);
      await this.afterPage();
      if (slice.isOver) await slice.next();
    }
  }

  #isNear(slot: number, nowMs: number): boolean {
    const { table } = this.context;
    return (
      table.tcpState(slot) !== TcpState.established &&
      table.remainingSeconds(slot, nowMs) < nearSeconds
    );
  }

  /**
   * Compares the digests of the dump and the table. That may show a difference that the comparison of single flows has missed. With several
   * traffic groups the digests are not compared, because the dump's digest covers only this group.
   */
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
    const { table, touched, revoked } = this.context;
    const slot = table.findProbe(this.key.set(entry));
    const hasEvent = !touched.isEmpty && touched.has(this.key);
    // A revoked key is that of a connection that a program has deleted. If the kernel has an entry with such a key, the entry is of a new
    // connection whose NEW event was lost, so the key is no longer revoked.
    if (!hasEvent) revoked.forget(entry);
    this.hasSilentFlows ||= changesSilently(entry);
    if (slot < 0) {
      this.extras += 1;
      return this.onExtra(entry, hasEvent);
    }
    if (this.#isNear(slot, nowMs)) this.nearRows += 1;
    else this.farSeconds = Math.min(this.farSeconds, entry.timeoutSeconds);
    const isRowNewer = this.#isRowNewer(slot);
    table.read(slot, this.row, nowMs);
    // The digests cannot match if the row has changed during the scan, or if the entry lacks the row's master flow. A related flow that has
    // outlived its master is created without one.
    if (isRowNewer || this.row.attributes & ~entry.attributes & FlowAttribute.master)
      this.digest = null;
    this.digest?.add(entry);
    this.flagsBefore = table.localFlags(slot);
    noteDumped(table, slot, !isRowNewer, checksWindows(entry), revoked.has(entry));
    this.onPair(slot, entry, hasEvent || isRowNewer);
    return true;
  }

  #onRow(slot: number, isDumpWhole: boolean): void {
    const { table, domain, touched, isOver } = this.context;
    this.progress.rows += 1;
    if (table.localFlags(slot) & dumped) noteScanned(table, slot);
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

/** Whether the entry can change without an event: a helper adjusts sequence numbers, SCTP gets new tags, or a flow leaves its flowtable. */
function changesSilently(entry: FlowFields): boolean {
  const hasHelper = (entry.attributes & FlowAttribute.helper) !== 0;
  return hasHelper || entry.protocol === Protocol.sctp || isOffloaded(entry);
}
