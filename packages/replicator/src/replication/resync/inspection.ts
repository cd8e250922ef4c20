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
  /** For a MASTER that cannot become active: its entries need their real timeouts all the same. */
  readonly endsExtensions: boolean;
}

/** Differences that are remembered by name. */
const foundMax = 4_000;

/** A scan that repairs neither side. It lists the differences for `verify`, and notes the rows that the kernel lacks for a promotion. */
export class Inspection extends Scan<Context> {
  readonly found = new DifferenceList(foundMax);

  protected onPair(slot: number, entry: FlowFields, isOutdated: boolean): void {
    const { table, applier, endsExtensions } = this.context;
    const [{ timeouts }, { row }] = [applier, this];
    // A stray entry's own event must not hide it. But a recent SYN may begin the tuple's next connection.
    const isOther = isOutdated
      ? isStray(entry, row) && stageOf(entry) !== TcpState.synSent
      : timeouts.isEarlierUse(entry, row) || !sameReply(entry, row);
    // In a tenure, an entry that has followed the row's is the later one.
    if (isOther && !this.#hasLeft(this.flagsBefore)) noteAbsent(table, slot);
    // In a split brain, some of the packets pass the other MASTER.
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
    // On a MASTER the event may be of a stray entry. If it is not, the promotion's create only fails.
    const mayBeStray = applier.mode === 'addOnly' && this.row.protocol !== Protocol.tcp;
    if ((hasEvent && !mayBeStray) || this.#hasEnded(this.row)) return;
    this.counts.created += 1;
    this.found.add(DifferenceKind.missing, this.row);
    const hasLeft = !hasEvent && this.#hasLeft(table.localFlags(slot));
    noteAbsent(table, slot);
    if (hasLeft) noteDeleteDue(table, slot);
  }

  /** The kernel lacks the row's connection. Whether it has ended here, and so must not be written again. */
  #hasLeft(flags: number): boolean {
    const wasInKernel = (flags & (RowFlag.inKernel | RowFlag.destroyedHere)) !== 0;
    return wasInKernel && !(flags & RowFlag.needsRestore) && this.context.tenure.hasEnded(this.row);
  }

  /** Each kernel expires a closed connection at its own time, which is no difference. */
  #hasEnded(flow: FlowFields): boolean {
    return isClosedTcp(flow) && (this.context.isShared || !outlives(flow));
  }
}
