import type { FlowFields } from '@raftwall/flow-table';
import type { Decision } from '../data-thread/planner/decision.ts';
import { plan } from '../data-thread/planner/plan.ts';
import { Reason, type Role } from '../data-thread/planner/plan-facts.ts';
import { entryDifference } from '../flows/flow-difference.ts';
import { KeyQueue } from '../flows/key-queue.ts';
import { noteStillOpen, RowFlag } from '../flows/row-flags.ts';
import { isClosedTcp, isReplied } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import { outlives } from '../kernel/entry-timeouts.ts';
import { type DumpObserver, Scan, type ScanContext } from './scan.ts';

interface StandbyFacts
  extends Pick<
    GroupContext,
    'consensus' | 'group' | 'isForwarding' | 'isReady' | 'options' | 'state'
  > {
  readonly applier: Applier;
}

interface Context extends ScanContext, StandbyFacts, Pick<GroupContext, 'mayClean'> {
  readonly role: Role;
}

/**
 * Whether this standby may delete the copies (entries that raftwall has created) that have no row (no committed flow in the table). A ready
 * standby knows every flow of the active node, either as a row or as a pending record, which the data thread keeps until the commit. So any
 * other copy is of a flow that has ended, and a failover would bring that flow back.
 */
export function mayDeleteCopies(context: StandbyFacts): boolean {
  const { applier, consensus, state, group, options, isReady, isForwarding } = context;
  const { node, promoted, released } = state.group(group);
  const followsOther = promoted && !released && node !== options.node;
  const isIdleStandby = applier.mode === 'standby' && !isForwarding();
  return followsOther && isIdleStandby && isReady() && consensus.status().quorum;
}

/**
 * A standby's resync. It repairs the kernel from the table, and reports to the active node the flows that only this kernel has. The scan
 * itself writes nothing. For each dumped entry it calls the planner (`plan`), which chooses netlink commands. If that would act, the flow
 * is queued for the data thread, which looks the entry up and plans again with its current state.
 */
export class StandbyScan extends Scan<Context> {
  /**
   * The planner's input, reused for each entry. Only the data thread knows the pending records, so the input claims that there is none.
   * Some flows are therefore queued without need.
   */
  readonly #wanted = {
    reason: 0,
    flow: this.row as FlowFields,
    notes: 0,
    ageMs: Infinity,
    isOwn: false,
    record: undefined,
    recordFlow: this.row,
    isNew: false,
    isRecent: false,
  };
  readonly #found = {
    same: this.row as FlowFields,
    other: null,
    otherKey: this.#wanted,
    hasRaced: false,
  };
  readonly #deletesMax = this.context.options.resync.deletesMax;
  /** The keys of the rows that the kernel lacked, until `finishRepairs` counts them. The table's size bounds this queue. */
  readonly #missing = new KeyQueue(Infinity);
  #hasMissing = false;
  #deletes = 0;
  #reports = 0;

  override run(observer: DumpObserver | null): Promise<void> {
    Object.assign(this.context.applier.ends, { deletedExtras: 0, hasLeftovers: false });
    return super.run(observer);
  }

  protected onPair(slot: number, entry: FlowFields, isOutdated: boolean): void {
    const { action, reports, setsLiberal } = this.#plan(Reason.dumped, this.row, entry);
    if (action !== 'none' || reports) this.context.applier.note('dumped', slot);
    else if (setsLiberal) this.context.applier.note('movedAway', slot);
    if (entryDifference('table', this.row, entry) === 0) return;
    this.digest = null;
    if (action !== 'none' && !isOutdated) this.counts.updated += 1;
  }

  protected onExtra(entry: FlowFields, isOutdated: boolean): boolean {
    const { applier, role, mayClean } = this.context;
    // An unreplied or closed entry is left to expire.
    if (!isReplied(entry) || (isClosedTcp(entry) && !applier.timeouts.isExtended(entry)))
      return isOutdated;
    const { action, reports } = this.#plan(Reason.extra, entry, entry);
    this.digest = null;
    if (reports) {
      this.#reports += 1;
      applier.end(entry, Reason.extra);
    } else if (action === 'delete' && !isOutdated) {
      // An admitted entry is one that qualifies for replication. If packets had used such an entry, the planner would have chosen to report
      // it. It has chosen a delete, so an admitted entry is an unused copy.
      const isCopy = role.isAdmitted(entry);
      if (!mayClean() && !(isCopy && mayDeleteCopies(this.context))) {
        this.isUnclean = true;
        this.hasCopiesLeft ||= isCopy;
      } else if (++this.#deletes <= this.#deletesMax) applier.end(entry, Reason.extra);
    }
    return isOutdated;
  }

  protected override async afterDump(): Promise<void> {
    const { applier, role, logger } = this.context;
    if (this.#reports > 0 && role.wasMaster)
      logger.info({ flows: this.#reports }, 'handing over flows that only this node has');
    if (this.#reports + this.#deletes > 0) await applier.drained();
    this.counts.deleted = applier.ends.deletedExtras;
    // Entries without a row beyond `#deletesMax` are left to the next resync, which then comes soon. But that holds only if this scan has
    // deleted some: if deletes keep failing, resyncs would otherwise never pause.
    this.isUnfinished =
      applier.ends.hasLeftovers || (this.#deletes > this.#deletesMax && this.counts.deleted > 0);
  }

  override get hasSurprises(): boolean {
    return this.#hasMissing || this.counts.deleted > 0;
  }

  /**
   * Waits until the missing rows are written, and counts those that the kernel has now. The kernel may have refused some, as when it is
   * full.
   */
  override async finishRepairs(): Promise<void> {
    const { applier, table, slice } = this.context;
    await applier.drained();
    while (this.#missing.shift(this.key)) {
      const slot = table.findProbe(this.key);
      if (slot >= 0 && table.localFlags(slot) & RowFlag.inKernel) this.counts.created += 1;
      if (this.#missing.count % 1_024 === 0 && slice.isOver) await slice.next();
    }
  }

  protected onMissing(slot: number, hasEvent: boolean): void {
    if (hasEvent || (isClosedTcp(this.row) && !outlives(this.row))) return;
    this.#hasMissing = true;
    this.#missing.push(this.key.set(this.row));
    noteStillOpen(this.context.table, slot);
    this.context.applier.enqueue(slot);
  }

  #plan(reason: number, flow: FlowFields, entry: FlowFields): Decision {
    this.#wanted.reason = reason;
    this.#wanted.flow = flow;
    this.#found.same = entry;
    return plan(this.#wanted, this.#found, this.context.role);
  }
}
