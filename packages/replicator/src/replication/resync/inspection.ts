import type { FlowFields } from '@raftwall/flow-table';
import { Protocol, TcpState } from '@raftwall/netlink/constants';
import { entryDifference } from '../flows/flow-difference.ts';
import { sameReply } from '../flows/flow-place.ts';
import { stageOf } from '../flows/flow-progress.ts';
import { noteAbsent, noteDeleteDue, RowFlag } from '../flows/row-flags.ts';
import { isStray } from '../flows/stray-entry.ts';
import { checksWindows, isClosedTcp, isReplied } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import { outlives } from '../kernel/entry-timeouts.ts';
import { DifferenceKind, DifferenceList } from './difference-list.ts';
import { Scan, type ScanContext } from './scan.ts';

interface Context extends ScanContext, Pick<GroupContext, 'tenure'> {
  /**
   * Whether the scan also resets the extended timeouts that this node gave its entries as a standby. A MASTER that cannot become active
   * still needs normal timeouts.
   */
  readonly endsExtensions: boolean;
}

/** Limits the differences that are kept with their flows. Further ones are only counted. */
const foundMax = 4_000;

/**
 * A scan that repairs neither the kernel nor the table. It lists their differences for `verify`. It also flags the rows (committed flows)
 * that the kernel lacks, so that a new MASTER's `Promotion` can write them.
 */
export class Inspection extends Scan<Context> {
  readonly found = new DifferenceList(foundMax);

  protected onPair(slot: number, entry: FlowFields, isOutdated: boolean): void {
    const { table, applier, endsExtensions } = this.context;
    const [{ timeouts }, { row }] = [applier, this];
    // Whether the entry is of another connection than the row. If the flow has changed during the dump (`isOutdated`), only a stray entry
    // counts: one that a packet has made while this kernel lacked the flow (see `isStray`). An entry in SYN_SENT then does not count,
    // because it may begin the tuple's next connection.
    const isOther = isOutdated
      ? isStray(entry, row) && stageOf(entry) !== TcpState.synSent
      : timeouts.isEarlierUse(entry, row) || !sameReply(entry, row);
    // The row is flagged as absent, so that it is written over the other connection's entry. But if the row's connection has already ended
    // in this MASTER's kernel, the entry is of a later connection, and must stay.
    if (isOther && !this.#hasLeft(this.flagsBefore)) noteAbsent(table, slot);
    // In a split brain, some of the packets pass the other MASTER, so the entry needs `be_liberal`.
    if (endsExtensions && checksWindows(entry)) applier.note('movedAway', slot);
    if (isOutdated) return;
    if (
      endsExtensions &&
      (timeouts.hasExtension(row, entry) || timeouts.hasAgedTimeout(row, entry))
    )
      applier.note('movedHere', slot);
    const attributes = entryDifference('none', row, entry);
    if (attributes === 0) return;
    this.digest = null;
    this.counts.updated += 1;
    this.found.add(DifferenceKind.different, entry, attributes);
  }

  protected onExtra(entry: FlowFields, isOutdated: boolean): boolean {
    const { capture } = this.context;
    if (isOutdated || !isReplied(entry) || isClosedTcp(entry)) return false;
    this.digest = null;
    this.counts.deleted += 1;
    if (capture.admission.isAdmitted(entry) && capture.isDue(entry))
      this.found.add(DifferenceKind.extra, entry);
    return false;
  }

  protected onMissing(slot: number, hasEvent: boolean): void {
    const { table, applier } = this.context;
    // An event during the dump usually means that the kernel has the flow after all. But on a MASTER the event may be of a stray entry, so
    // the row still counts as missing. If the kernel does have the flow, the promotion's attempt to create it fails, which does no harm.
    const mayBeStray = applier.mode === 'addOnly' && this.row.protocol !== Protocol.tcp;
    if ((hasEvent && !mayBeStray) || this.#hasEnded(this.row)) return;
    this.counts.created += 1;
    this.found.add(DifferenceKind.missing, this.row);
    const hasLeft = !hasEvent && this.#hasLeft(table.localFlags(slot));
    noteAbsent(table, slot);
    if (hasLeft) noteDeleteDue(table, slot);
  }

  /** For a row whose connection the kernel lacks: whether that connection has ended here, and so must not be written again. */
  #hasLeft(flags: number): boolean {
    const wasInKernel = (flags & (RowFlag.inKernel | RowFlag.destroyedHere)) !== 0;
    return wasInKernel && !(flags & RowFlag.needsRestore) && this.context.tenure.hasEnded(this.row);
  }

  /**
   * Whether the flow is a closed connection that may have expired here. Each kernel expires closed connections at its own time, so a
   * missing one does not count as a difference.
   */
  #hasEnded(flow: FlowFields): boolean {
    return isClosedTcp(flow) && (this.context.isShared || !outlives(flow));
  }
}
