import {
  FlowAttribute,
  FlowDigest,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import { SlotFlag } from '../../flows/local-flag.ts';
import { handshakeProtocols } from '../../path/admission.ts';
import { isEstablishedTcp } from '../../path/hold.ts';
import { attributesRefused } from '../../path/refused-attributes.ts';
import type { KernelEntryCursor } from '../../ports.ts';
import {
  type ComparisonDependencies,
  type ComparisonOptions,
  type ComparisonPlan,
  ComparisonScope,
} from './comparison-scope.ts';
import { DifferenceKind } from './difference-list.ts';
import { EntryCheck } from './entry-check.ts';
import { FlowKeyList } from './flow-key-list.ts';
import { deleteStranded, proposeGone } from './gone-flows.ts';
import { TableWalk } from './table-walk.ts';
import { TimeSlice } from './time-slice.ts';

const { seenReply } = ConntrackStatus;

/**
 * One walk through a dump of the kernel and then through the table, which repairs the side that is not authoritative. Rule K9: a
 * dump is a hint; whatever changed since it began is left to the events and operations that changed it.
 */
export class Comparison {
  readonly #plan: ComparisonPlan;
  readonly #dependencies: ComparisonDependencies;
  readonly #check: EntryCheck;
  readonly #scope: ComparisonScope;
  readonly #walk: TableWalk;
  readonly #flow = new FlowRecord();
  readonly #probe = new FlowKeyProbe();
  /** Entries that the table lacks. */
  readonly #extras: FlowKeyList;
  /** Of the entries that the table should have. */
  readonly #digest = new FlowDigest();
  #isDigestWhole = true;
  readonly #slice: TimeSlice;
  /** When the present page of the dump was begun, by the table's clock. */
  #pageMs = 0;
  hasDumpBegun = false;
  /** The dump has shown a flow whose timeout packets renew without an event. */
  hasTimedFlows = false;
  /** Entries of the dump looked at so far. */
  entries = 0;
  /** Entries without a row that were reported, and flows that were removed after the walk. */
  #reported = 0;
  #removed = 0;

  constructor(
    plan: ComparisonPlan,
    options: ComparisonOptions,
    dependencies: ComparisonDependencies,
  ) {
    this.#plan = plan;
    this.#dependencies = dependencies;
    this.#check = new EntryCheck(plan, dependencies);
    this.#slice = new TimeSlice(options.sliceMs, dependencies.clock);
    this.#scope = new ComparisonScope(plan, dependencies);
    this.#walk = new TableWalk(plan, options, dependencies, this.#slice);
    this.#extras = new FlowKeyList(options.deletesMax);
  }

  get rows(): number {
    return this.#walk.rows;
  }

  /** Flows that the side to be repaired lacked. */
  get created(): number {
    return this.#reported + this.#walk.created;
  }

  /** Flows that it had too many. */
  get deleted(): number {
    return this.#removed + this.#walk.deleted;
  }

  get updated(): number {
    return this.#check.differences;
  }

  async run(): Promise<void> {
    const { kernel, applier } = this.#dependencies;
    // A row that is being written has no flag. Its tuple's earlier entry would look like the next connection.
    if (this.#check.isRelaying) await applier.drained();
    for (let cursor = 0; cursor >= 0; ) {
      cursor = this.#walk.clearMarks(cursor);
      if (this.#slice.isOver) await this.#slice.next();
    }
    this.hasDumpBegun = true;
    let isDumpWhole = false;
    try {
      await kernel.dump((page) => this.#onPage(page));
      isDumpWhole = true;
    } finally {
      // Also takes the marks away that half a dump has left.
      await this.#walk.run(isDumpWhole);
      if (this.#walk.hasOutsiders) this.#isDigestWhole = false;
    }
    // The data path may have created some of them a moment ago.
    if (this.#extras.count > 0) await kernel.caughtUp();
    if (this.#dependencies.isOver()) return;
    this.#plan.observer?.onEnd();
    if (this.#plan.truth !== 'kernel') return this.#cleanKernel();
    const dependencies = { ...this.#dependencies, slice: this.#slice };
    const { gone, stranded } = this.#walk;
    this.#removed += await proposeGone(gone, dependencies);
    if (applier.writesKernel) this.#removed += await deleteStranded(stranded, dependencies);
  }

  /**
   * Whether the kernel has, by digest, what the table has: keys, translations, marks, zones and masters (rule T6). null while
   * the digests prove nothing: a difference was found, a flow has changed meanwhile, or this kernel is authoritative.
   */
  get isIdentical(): boolean | null {
    if (!this.#isDigestTelling) return null;
    return this.#digest.summary().identities === this.#dependencies.table.digest().identities;
  }

  /** Once it is not, it stays so, and the rest of the dump is not hashed. */
  get #isDigestTelling(): boolean {
    const { appliedIndex, touched } = this.#dependencies;
    const { truth, startIndex } = this.#plan;
    const isQuiet = touched.isEmpty && appliedIndex() === startIndex && this.#walk.passedOver === 0;
    const isClean = this.#differences + this.#extras.count === 0 && !this.#check.hasAhead;
    return this.#isDigestWhole && truth !== 'kernel' && isQuiet && isClean;
  }

  /** Whether repairs are left for the next resync. A full list counts only if this one has deleted something, or resyncs would never pause. */
  get isUnfinished(): boolean {
    const wasCut = this.#extras.wasCut || this.#walk.gone.wasCut;
    return this.#walk.missedOnce > 0 || (wasCut && this.deleted > 0);
  }

  /** Entries that the table lacks were left in this kernel, which may not be cleaned yet (rule K10). */
  get isUnclean(): boolean {
    return this.#plan.truth === 'table' && this.#extras.count > 0;
  }

  get #differences(): number {
    return this.created + this.updated + this.deleted;
  }

  #onPage(page: KernelEntryCursor): void | Promise<void> {
    const { table, domain, capture, isOver } = this.#dependencies;
    if (isOver()) return;
    this.#pageMs = table.nowMs();
    this.#isDigestWhole = this.#isDigestTelling;
    while (page.next()) {
      this.entries += 1;
      const isInTable = domain.contains(page.entry) && this.#onEntry(page.entry);
      this.#plan.observer?.onEntry(page.entry, isInTable);
    }
    if (this.#plan.truth !== 'kernel') return;
    capture.flush();
    if (!capture.hasRoom) return capture.roomForMore();
  }

  /** @returns whether the table has the flow, or is about to */
  #onEntry(entry: FlowFields): boolean {
    const { table } = this.#dependencies;
    const slot = table.findProbe(this.#probe.set(entry));
    this.hasTimedFlows ||= slot < 0 || !isEstablishedTcp(entry);
    if (slot < 0) {
      const isAhead = this.#dependencies.touched.has(this.#probe);
      if (!isAhead) this.#onUnknownEntry(entry);
      return isAhead && this.#plan.truth === 'table';
    }
    // A related flow that has outlived its master is created without it.
    if (attributesRefused(table.localFlags(slot)) & FlowAttribute.master)
      this.#isDigestWhole = false;
    if (this.#isDigestWhole) this.#digest.add(entry);
    const flags = table.localFlags(slot) & ~(SlotFlag.missedOnce | SlotFlag.destroyedHere);
    // The entry may be of the tuple's earlier connection.
    const found = this.#scope.isRowNewer(slot) ? 0 : SlotFlag.inKernel | SlotFlag.seenInKernel;
    table.setLocalFlags(slot, flags | found | SlotFlag.dumped);
    this.#check.run(slot, entry, this.#pageMs, this.#scope.isFresh(slot));
    return true;
  }

  #onUnknownEntry(entry: FlowFields): void {
    const { capture, forwarded } = this.#dependencies;
    if (this.#plan.truth === 'kernel') {
      if (!this.#isAdmitted(entry) || !capture.isDue(entry)) return;
      this.#reported += 1;
      capture.report(entry, false);
      return;
    }
    // Rule K1: an unreplied entry that the table does not know is left to expire.
    if ((entry.status & seenReply) === 0 || this.#scope.hasEnded(entry)) return;
    if ((this.#check.isRelaying && forwarded.keepsExtra(entry)) || !this.#extras.add(entry)) return;
    const isWanted = capture.admission.isAdmitted(entry) && capture.isDue(entry);
    if (this.#plan.truth === 'none' && isWanted) this.#plan.found?.add(DifferenceKind.extra, entry);
  }

  /** Rule K4: also by a later packet of a flow that nobody answers, which the dump before did not know of. */
  #isAdmitted(entry: FlowFields): boolean {
    const { deadlines, clock } = this.#dependencies;
    const { admission } = this.#dependencies.capture;
    if (admission.isAdmitted(entry)) return true;
    if (!admission.admitsUnreplied || !admission.passes(entry)) return false;
    if (handshakeProtocols.has(entry.protocol)) return false;
    return deadlines.hasMoved(this.#probe, clock.nowMs(), entry.timeoutSeconds);
  }

  async #cleanKernel(): Promise<void> {
    const { mayClean } = this.#dependencies;
    if (this.#plan.truth === 'none') {
      this.#removed = this.#extras.count;
      return;
    }

    while (this.#extras.count > 0 && mayClean()) {
      this.#extras.takeInto(this.#flow);
      this.#removeExtra(this.#flow);
      if (this.#slice.isOver) await this.#slice.next();
    }
  }

  #removeExtra(extra: FlowFields): void {
    const { table, applier, touched } = this.#dependencies;
    if (table.find(extra) >= 0 || touched.has(this.#probe.set(extra))) return;
    this.#removed += 1;
    applier.deleteKernelEntry(extra);
  }
}
