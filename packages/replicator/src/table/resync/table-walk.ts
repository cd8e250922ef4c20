import { FlowAttribute, FlowRecord } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import { SlotFlag } from '../../flows/local-flag.ts';
import { isOffloaded } from '../../flows/offload.ts';
import { isEstablishedTcp } from '../../path/hold.ts';
import {
  type ComparisonDependencies,
  type ComparisonOptions,
  type ComparisonPlan,
  ComparisonScope,
} from './comparison-scope.ts';
import { DifferenceKind } from './difference-list.ts';
import { FlowKeyList } from './flow-key-list.ts';
import type { TimeSlice } from './time-slice.ts';

/** Rows looked at between two looks at the clock. */
const pageRows = 256;

/** The second half of a comparison: it finds the rows whose flows the dump has not shown. */
export class TableWalk {
  /** Rows that the kernel has lost. */
  readonly gone: FlowKeyList;
  /** Rows with NAT to an address that did not move here. */
  readonly stranded: FlowKeyList;
  /** Rows looked at so far. */
  rows = 0;
  /** Flows that the side to be repaired lacked, and had too many. */
  created = 0;
  deleted = 0;
  /** Rows that the kernel has lost: the next round may say so (rule K9). */
  missedOnce = 0;
  /** Rows that the dump is too old for. */
  passedOver = 0;
  /** Some rows are outside the domain. */
  hasOutsiders = false;
  readonly #plan: ComparisonPlan;
  readonly #dependencies: ComparisonDependencies;
  readonly #scope: ComparisonScope;
  readonly #slice: TimeSlice;
  readonly #flow = new FlowRecord();
  /** When the present page was begun, by the table's clock. */
  #pageMs = 0;

  constructor(
    plan: ComparisonPlan,
    { deletesMax }: ComparisonOptions,
    dependencies: ComparisonDependencies,
    slice: TimeSlice,
  ) {
    this.#plan = plan;
    this.#dependencies = dependencies;
    this.#scope = new ComparisonScope(plan, dependencies);
    this.#slice = slice;
    this.gone = new FlowKeyList(deletesMax);
    this.stranded = new FlowKeyList(deletesMax);
  }

  /**
   * Rows that were written late in the previous round are still marked. The next dump is newer, and shows whether they are lost.
   *
   * @returns the cursor of the next page, or -1 at the end
   */
  clearMarks(cursor: number): number {
    const { table } = this.#dependencies;
    return table.forEachPage(cursor, pageRows, (slot) => {
      table.setLocalFlags(slot, table.localFlags(slot) & ~SlotFlag.injectedSince);
    });
  }

  /** @param isDumpWhole only then does the dump say what the kernel lacks */
  async run(isDumpWhole: boolean): Promise<void> {
    const { table, capture } = this.#dependencies;
    for (let cursor = 0; cursor >= 0; ) {
      const { deleted } = this;
      this.#pageMs = table.nowMs();
      cursor = table.forEachPage(cursor, pageRows, (slot) => this.#onRow(slot, isDumpWhole));
      if (this.deleted > deleted) {
        capture.flush();
        await capture.roomForMore();
      }
      if (this.#slice.isOver) await this.#slice.next();
    }
  }

  #onRow(slot: number, isDumpWhole: boolean): void {
    const { table, domain, applier, isOver } = this.#dependencies;
    this.rows += 1;
    const flags = table.localFlags(slot);
    table.setLocalFlags(slot, flags & ~SlotFlag.dumped);
    if (flags & SlotFlag.dumped || !isDumpWhole || isOver()) return;
    table.read(slot, this.#flow, this.#pageMs);
    if (!domain.contains(this.#flow)) {
      // The table's digest has this row, and the kernel's leaves it out.
      this.hasOutsiders = true;
      if (this.#plan.truth === 'kernel') this.#onOutsider();
      return;
    }
    // The event may be of a stray entry. If it is not, the promotion's create only collides.
    const ignoresEvents = applier.mode === 'addOnly' && this.#flow.protocol !== Protocol.tcp;
    if (
      (ignoresEvents ? this.#scope.isRowNewer(slot) : this.#scope.isFresh(slot)) ||
      this.#scope.hasEnded(this.#flow)
    )
      this.passedOver += 1;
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
    } else if (domain.isStranded(this.#flow)) this.stranded.add(this.#flow);
    else if (exclusion === 'address' && this.#isOverdue) this.gone.add(this.#flow);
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
      this.missedOnce += 1;
      return;
    }
    this.gone.add(this.#flow);
  }
}
