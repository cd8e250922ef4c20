import {
  type DigestSummary,
  FlowAttribute,
  FlowDigest,
  type FlowFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import type { Domain } from '../../flows/domain.ts';
import type { KeyMemory } from '../../flows/key-memory.ts';
import { SlotFlag } from '../../flows/local-flag.ts';
import { isOffloaded } from '../../flows/offload.ts';
import { isClosedTcp } from '../../flows/tcp-tracking.ts';
import type { ReconcilerOptions } from '../../options.ts';
import { handshakeProtocols } from '../../path/admission.ts';
import { isEstablishedTcp } from '../../path/hold.ts';
import { attributesRefused } from '../../path/refused-attributes.ts';
import type { Clock, KernelEntryCursor, NodeKernel } from '../../ports.ts';
import type { DeadlineMemory } from './deadline-memory.ts';
import { DifferenceKind } from './difference-list.ts';
import { type CheckPlan, EntryCheck, type EntryCheckDependencies } from './entry-check.ts';
import { FlowKeyList } from './flow-key-list.ts';
import { deleteStranded, proposeGone } from './gone-flows.ts';
import { TimeSlice } from './time-slice.ts';

/** What a comparison needs of the replicated table. */
export interface ComparedTable {
  readonly size: number;
  find(flow: FlowFields): number;
  findProbe(key: FlowKeyProbe): number;
  readProbe(slot: number, into: FlowKeyProbe): FlowKeyProbe;
  nowMs(): number;
  read(slot: number, into: FlowFields, nowMs: number): void;
  localFlags(slot: number): number;
  setLocalFlags(slot: number, flags: number): void;
  /** Log index of the last change of the row. */
  localIndex(slot: number): number;
  /** Visits rows from `cursor` on, about `limit` of them; returns where to go on, or -1 at the end. */
  forEachPage(cursor: number, limit: number, visit: (slot: number) => void): number;
  digest(): DigestSummary;
}

/** Sees every entry of the dump that a comparison reads. */
export interface DumpObserver {
  /** @param isInTable Whether the flow is of the comparison's group, passes the filter, and has a row. */
  onEntry(entry: FlowFields, isInTable: boolean): void;
  /** Called only if the comparison has seen the whole kernel. */
  onEnd(): void;
}

export interface ComparisonPlan extends CheckPlan {
  /** Log index of the table when the comparison begins. */
  readonly startIndex: number;
  readonly observer: DumpObserver | null;
}

export type ComparisonOptions = Pick<ReconcilerOptions, 'deletesMax' | 'sliceMs'>;

export interface ComparisonDependencies extends EntryCheckDependencies {
  readonly kernel: NodeKernel;
  readonly table: ComparedTable;
  readonly domain: Domain;
  readonly clock: Clock;
  readonly appliedIndex: () => number;
  /** Flows of which an event came since the dump began. */
  readonly touched: KeyMemory;
  readonly deadlines: DeadlineMemory;
  /** Whether what is found means nothing any more. */
  readonly isOver: () => boolean;
  /** Whether what the table lacks may leave this kernel (rule K10). */
  readonly mayClean: () => boolean;
}

/** Rows looked at between two looks at the clock. */
const pageRows = 256;
const { seenReply } = ConntrackStatus;

/**
 * One walk through a dump of the kernel and then through the table, which mends the side that is not the truth. Rule K9: a
 * dump is a hint; whatever changed since it began is left to the events and operations that changed it.
 */
export class Comparison {
  readonly #plan: ComparisonPlan;
  readonly #dependencies: ComparisonDependencies;
  readonly #check: EntryCheck;
  readonly #flow = new FlowRecord();
  readonly #probe = new FlowKeyProbe();
  /** Entries that the table lacks, and rows that the kernel has lost. */
  readonly #extras: FlowKeyList;
  readonly #gone: FlowKeyList;
  /** Rows with NAT to an address that did not move here. */
  readonly #stranded: FlowKeyList;
  /** Of the entries that the table should have. */
  readonly #digest = new FlowDigest();
  #isDigestWhole = true;
  readonly #slice: TimeSlice;
  /** When the present page of dump or table was begun, by the table's clock. */
  #pageMs = 0;
  /** Only then does it say what the kernel lacks. */
  #isDumpWhole = false;
  hasDumpBegun = false;
  /** The dump has shown a flow whose timeout packets renew without an event. */
  hasTimedFlows = false;
  /** Entries of the dump and rows of the table looked at so far. */
  entries = 0;
  rows = 0;
  /** Flows that the side to be repaired lacked, and had too many. */
  created = 0;
  deleted = 0;
  /** Rows that the kernel has lost: the next round may say so (rule K9). */
  #missedOnce = 0;
  /** Rows that the dump is too old for. */
  #passedOver = 0;

  constructor(
    plan: ComparisonPlan,
    options: ComparisonOptions,
    dependencies: ComparisonDependencies,
  ) {
    this.#plan = plan;
    this.#dependencies = dependencies;
    this.#check = new EntryCheck(plan, dependencies);
    this.#slice = new TimeSlice(options.sliceMs, dependencies.clock);
    this.#extras = new FlowKeyList(options.deletesMax);
    this.#gone = new FlowKeyList(options.deletesMax);
    this.#stranded = new FlowKeyList(options.deletesMax);
  }

  get updated(): number {
    return this.#check.differences;
  }

  async run(): Promise<void> {
    const { table, kernel, applier } = this.#dependencies;
    // A row that is being written has no flag. Its tuple's earlier entry would look like the next connection.
    if (this.#check.isRelaying) await applier.drained();
    // Rows that were written late in the previous round are still marked. This dump is newer, and shows whether they are lost.
    for (let cursor = 0; cursor >= 0; ) {
      cursor = table.forEachPage(cursor, pageRows, (slot) => {
        table.setLocalFlags(slot, table.localFlags(slot) & ~SlotFlag.injectedSince);
      });
      if (this.#slice.isOver) await this.#slice.next();
    }
    this.hasDumpBegun = true;
    try {
      await kernel.dump((page) => this.#onPage(page));
      this.#isDumpWhole = true;
    } finally {
      // Also takes the marks away that half a dump has left.
      await this.#walkTable();
    }
    // The data path may have created some of them a moment ago.
    if (this.#extras.count > 0) await kernel.caughtUp();
    if (this.#dependencies.isOver()) return;
    const dependencies = { ...this.#dependencies, slice: this.#slice };
    this.#plan.observer?.onEnd();
    if (this.#plan.truth !== 'kernel') return this.#cleanKernel();
    this.deleted += await proposeGone(this.#gone, dependencies);
    if (applier.writesKernel) this.deleted += await deleteStranded(this.#stranded, dependencies);
  }

  /**
   * Whether the kernel has, by digest, what the table has: keys, translations, marks, zones and masters (rule T6). null while
   * that says nothing: something was found or has changed meanwhile, or this kernel is the truth.
   */
  get isIdentical(): boolean | null {
    if (!this.#isDigestTelling) return null;
    return this.#digest.summary().identities === this.#dependencies.table.digest().identities;
  }

  /** Once it is not, it stays so, and the rest of the dump is not hashed. */
  get #isDigestTelling(): boolean {
    const { appliedIndex, touched } = this.#dependencies;
    const { truth, startIndex } = this.#plan;
    const isQuiet = touched.isEmpty && appliedIndex() === startIndex && this.#passedOver === 0;
    const isClean = this.#differences + this.#extras.count === 0 && !this.#check.hasAhead;
    return this.#isDigestWhole && truth !== 'kernel' && isQuiet && isClean;
  }

  /** Whether the next round has something to mend already. One that cannot go on does not say so again and again. */
  get isUnfinished(): boolean {
    const wasCut = this.#extras.wasCut || this.#gone.wasCut;
    return this.#missedOnce > 0 || (wasCut && this.deleted > 0);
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
    const found = this.#isRowNewer(slot) ? 0 : SlotFlag.inKernel | SlotFlag.seenInKernel;
    table.setLocalFlags(slot, flags | found | SlotFlag.dumped);
    this.#check.run(slot, entry, this.#pageMs, this.#isFresh(slot));
    return true;
  }

  #onUnknownEntry(entry: FlowFields): void {
    const { capture, forwarded } = this.#dependencies;
    if (this.#plan.truth === 'kernel') {
      if (!this.#isAdmitted(entry) || !capture.isDue(entry)) return;
      this.created += 1;
      capture.report(entry, false);
      return;
    }
    // Rule K1: an unreplied entry that the table does not know is left to expire.
    if ((entry.status & seenReply) === 0 || this.#hasEnded(entry)) return;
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

  /** Whether something newer than the dump is known of the row. */
  #isFresh(slot: number): boolean {
    const { table, touched } = this.#dependencies;
    if (this.#isRowNewer(slot)) return true;
    return !touched.isEmpty && touched.has(table.readProbe(slot, this.#probe));
  }

  #isRowNewer(slot: number): boolean {
    const { table } = this.#dependencies;
    if (table.localIndex(slot) > this.#plan.startIndex) return true;
    return (table.localFlags(slot) & (SlotFlag.queued | SlotFlag.injectedSince)) !== 0;
  }

  async #walkTable(): Promise<void> {
    const { table, capture } = this.#dependencies;
    for (let cursor = 0; cursor >= 0; ) {
      const { deleted } = this;
      this.#pageMs = table.nowMs();
      cursor = table.forEachPage(cursor, pageRows, (slot) => this.#onRow(slot));
      if (this.deleted > deleted) {
        capture.flush();
        await capture.roomForMore();
      }
      if (this.#slice.isOver) await this.#slice.next();
    }
  }

  #onRow(slot: number): void {
    const { table, domain, applier, isOver } = this.#dependencies;
    this.rows += 1;
    const flags = table.localFlags(slot);
    table.setLocalFlags(slot, flags & ~SlotFlag.dumped);
    if (flags & SlotFlag.dumped || !this.#isDumpWhole || isOver()) return;
    table.read(slot, this.#flow, this.#pageMs);
    if (!domain.contains(this.#flow)) {
      // The table's digest has this row, and the kernel's leaves it out.
      this.#isDigestWhole = false;
      if (this.#plan.truth === 'kernel') this.#onOutsider();
      return;
    }
    // The event may be of a stray entry. If it is not, the promotion's create only collides.
    const ignoresEvents = applier.mode === 'addOnly' && this.#flow.protocol !== Protocol.tcp;
    if (
      (ignoresEvents ? this.#isRowNewer(slot) : this.#isFresh(slot)) ||
      this.#hasEnded(this.#flow)
    )
      this.#passedOver += 1;
    else if (this.#plan.truth === 'kernel') this.#onGoneFromKernel(slot, flags);
    else this.#onMissingInKernel(slot, flags);
  }

  /**
   * Rule K1: a row that has fallen out of the domain, by another filter or another address of a member. Nobody hears of its end any
   * more. The filter is meant; an address may be a virtual one that not every member knows as such yet: then the flow lives on here,
   * and its row goes with it.
   */
  #onOutsider(): void {
    const { domain, capture } = this.#dependencies;
    const exclusion = domain.exclusion(this.#flow);
    if (exclusion === 'filter') {
      capture.reportGone(this.#flow);
      this.deleted += 1;
    } else if (domain.isStranded(this.#flow)) this.#stranded.add(this.#flow);
    else if (exclusion === 'address' && this.#isOverdue) this.#gone.add(this.#flow);
  }

  /** Each kernel that forwards a closed connection's packets expires it at its own time, which is no difference. */
  #hasEnded(flow: FlowFields): boolean {
    return this.#plan.truth === 'none' && this.#plan.isShared && isClosedTcp(flow);
  }

  get #isOverdue(): boolean {
    const { attributes, timeoutSeconds } = this.#flow;
    // What is left of a flow in a flowtable is not known.
    const isTimed = (attributes & FlowAttribute.timeout) !== 0 && !isOffloaded(this.#flow);
    return isTimed && timeoutSeconds === 0;
  }

  /** The packets of an established connection renew it in the kernel alone: it may live, and only lack its place here. */
  get #waitsForRoom(): boolean {
    return this.#dependencies.applier.isShortOfRoom && isEstablishedTcp(this.#flow);
  }

  #onMissingInKernel(slot: number, flags: number): void {
    this.created += 1;
    this.#plan.found?.add(DifferenceKind.missing, this.#flow);
    const { table, applier } = this.#dependencies;
    const isStandby = this.#plan.truth === 'table';
    // A hold that ran out, or somebody's delete: a standby's kernel follows the table.
    const kept = isStandby ? flags & ~SlotFlag.destroyedHere : flags;
    table.setLocalFlags(slot, kept & ~(SlotFlag.dumped | SlotFlag.inKernel));
    if (isStandby) applier.enqueue(slot);
  }

  /**
   * Rule K9: only a flow that was here may have ended, one that was missed twice or seen to be destroyed; or one whose own
   * time has run out: nothing lives for ever.
   */
  #onGoneFromKernel(slot: number, flags: number): void {
    if ((flags & SlotFlag.seenInKernel) === 0 && (!this.#isOverdue || this.#waitsForRoom)) {
      // It never came in here: at the promotion there was no room, or the kernel refused it.
      this.#dependencies.applier.restore(slot);
      return;
    }
    if ((flags & (SlotFlag.missedOnce | SlotFlag.destroyedHere)) === 0) {
      const cleared = flags & ~SlotFlag.dumped;
      this.#dependencies.table.setLocalFlags(slot, cleared | SlotFlag.missedOnce);
      this.#missedOnce += 1;
      return;
    }
    this.#gone.add(this.#flow);
  }

  async #cleanKernel(): Promise<void> {
    const { mayClean } = this.#dependencies;
    if (this.#plan.truth === 'none') {
      this.deleted = this.#extras.count;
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
    this.deleted += 1;
    applier.deleteKernelEntry(extra);
  }
}
