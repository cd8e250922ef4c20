import {
  FlowAttribute,
  type FlowFields,
  FlowKeyProbe,
  type FlowRecord,
} from '@raftwall/flow-table';
import { PendingKind } from '../capture/pending-flows.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import { entryDifference } from '../flows/flow-difference.ts';
import { sameKey } from '../flows/flow-place.ts';
import { noteMissed, RowFlag } from '../flows/row-flags.ts';
import { isClosedTcp, isReplied } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import { isEstablishedTcp, isTimed } from '../kernel/entry-timeouts.ts';
import type { UnseenPackets } from '../relay/unseen-packets.ts';
import type { DeadlineMemory } from './deadline-memory.ts';
import { FlowKeyList } from './flow-key-list.ts';
import { type DumpObserver, Scan, type ScanContext } from './scan.ts';
import type { UnansweredFlows } from './unanswered-flows.ts';

/**
 * The extended timeouts that are still to be reset in a former standby's kernel: `all`, or the `rest` after a complete resync, since a flow
 * may have begun to close while its timeout was set.
 */
export type Extensions = 'all' | 'rest' | 'none';

interface ActiveScanContext
  extends ScanContext,
    Pick<GroupContext, 'admission' | 'hasGap' | 'hasLostTraffic' | 'room'> {
  /** null unless standbys forward too. */
  readonly unseen: UnseenPackets | null;
  readonly deadlines: DeadlineMemory;
  readonly closedDeadlines: DeadlineMemory;
  readonly extensions: Extensions;
  readonly unanswered: UnansweredFlows;
}

const foundMax = 4_096;

/** The active node's resync. Its kernel is authoritative, so the differences go to the log. */
export class ActiveScan extends Scan<ActiveScanContext> {
  /** The rows that the kernel has lost, and those with NAT to an address that did not move here. */
  readonly #gone = new FlowKeyList(this.context.options.resync.deletesMax);
  readonly #stranded = new FlowKeyList(this.context.options.resync.deletesMax);

  /** The first replied flows that it has logged. Most were only new, and their events have come since. */
  readonly #found: FlowKeyProbe[] = [];

  /** The scan adds those again that still have no reply and no row. */
  protected override readonly watched = this.context.unanswered.takeAll();

  override get hasSurprises(): boolean {
    return (
      this.#found.length === foundMax || this.#found.some((it) => !this.context.touched.has(it))
    );
  }

  override async run(observer: DumpObserver | null): Promise<void> {
    const { kernel, capture, applier, isOver } = this.context;
    this.digest = null;
    await super.run(observer);
    while (this.#gone.count > 0 && !isOver()) await this.#reportGone(this.#gone.takePage());
    // Their next packets create new entries, with a NAT address that works here.
    while (this.#stranded.count > 0 && applier.writesKernel && !isOver()) {
      const flows = this.#stranded.takePage();
      await kernel.order(Reason.delete, flows);
      for (const flow of flows) if (capture.deleted(flow)) this.counts.deleted += 1;
      await this.afterPage();
    }
    capture.flush();
    this.isUnfinished ||= this.#gone.wasCut && this.counts.deleted > 0;
  }

  protected onPair(slot: number, entry: FlowFields, isOutdated: boolean): void {
    const { capture, applier, unseen, extensions } = this.context;
    const [{ timeouts }, { row }] = [applier, this];
    const hasAgedTimeout = extensions === 'all' && timeouts.hasAgedTimeout(row, entry);
    if (hasAgedTimeout && isOutdated && isEstablishedTcp(entry)) applier.note('movedHere', slot);
    if (isOutdated) return;
    const hasExtension = extensions !== 'none' && timeouts.hasExtension(row, entry);
    if (hasExtension || hasAgedTimeout) {
      applier.note('movedHere', slot);
      // An extended timeout shows nothing about the flow's packets, so it must not reach the log.
      entry.timeoutSeconds = hasExtension ? timeouts.ownSeconds(row) : timeouts.rearmedSeconds(row);
    } else unseen?.inspect(slot, row, entry);
    if (capture.window.pendingKind(this.key)) return;
    const attributes = entryDifference('kernel', row, entry);
    if (attributes !== 0) {
      if (capture.report(entry, attributes !== FlowAttribute.reply)) this.counts.updated += 1;
    } else if (timeouts.hasMoved(row, entry)) capture.touch(entry);
  }

  protected onExtra(entry: FlowFields, isOutdated: boolean): boolean {
    const { capture, unanswered, hasLostTraffic, hasGap } = this.context;
    unanswered.note(entry);
    if (isOutdated || capture.window.pendingKind(this.key)) return false;
    // It is the copy of a connection that the next MASTER logs itself, or this node hands it over as a standby.
    if (hasLostTraffic() && !hasGap()) return false;
    if (!this.#isAdmitted(entry) || !capture.isDue(entry)) return false;
    if (isReplied(entry) && this.#found.length < foundMax)
      this.#found.push(new FlowKeyProbe().set(entry));
    if (capture.report(entry, false)) this.counts.created += 1;
    return false;
  }

  /** A flow has ended only if it was here, and was missed twice or seen to be destroyed. Or its own time has run out. */
  protected onMissing(slot: number, hasEvent: boolean): void {
    const { table, applier, room, capture, revoked } = this.context;
    const flags = table.localFlags(slot);
    if (hasEvent || capture.window.pendingKind(this.key.set(this.row)) === PendingKind.delete)
      return;
    // Packets renew an established connection without the log. So it may live, and only lack its place here.
    const mayLive = (): boolean =>
      !this.#isOverdue || (room.shortage !== null && isEstablishedTcp(this.row));
    if (revoked.has(this.row)) this.#gone.add(this.row);
    else if (!(flags & RowFlag.seenInKernel) && mayLive()) applier.restore(slot);
    else if (flags & (RowFlag.missedOnce | RowFlag.destroyedHere)) this.#gone.add(this.row);
    else {
      noteMissed(table, slot);
      this.isUnfinished = true;
    }
  }

  /**
   * No event will delete this row. If the filter excludes it, that is meant. But an address may be a VIP that not every member knows as such
   * yet. Then the flow lives on here, and its row goes with it.
   */
  protected override onOutsider(): void {
    const { domain } = this.context;
    const exclusion = domain.exclusion(this.row);
    if (exclusion === 'filter') this.#delete(this.row);
    else if (domain.isStranded(this.row)) this.#stranded.add(this.row);
    else if (exclusion === 'address' && this.#isOverdue) this.#gone.add(this.row);
  }

  protected override afterPage(): void | Promise<void> {
    const { capture } = this.context;
    capture.flushEvents();
    if (!capture.window.outbox.hasRoom) return capture.window.outbox.roomForMore();
  }

  get #isOverdue(): boolean {
    return isTimed(this.row) && this.row.timeoutSeconds === 0;
  }

  /** A flow that is closed, or that nobody answers, is admitted if a later packet has moved its deadline since an earlier dump. */
  #isAdmitted(entry: FlowFields): boolean {
    const { deadlines, closedDeadlines, clock, admission } = this.context;
    const expires = isClosedTcp(entry) && !this.context.applier.timeouts.isExtended(entry);
    if (expires && !closedDeadlines.hasMoved(this.key, clock.nowMs(), entry.timeoutSeconds))
      return false;
    if (admission.isAdmitted(entry)) return true;
    if (!admission.isAdmittedOneWay(entry)) return false;
    return deadlines.hasMoved(this.key, clock.nowMs(), entry.timeoutSeconds);
  }

  /** A dump may skip entries, so each is looked up first. */
  async #reportGone(flows: readonly FlowRecord[]): Promise<void> {
    const { kernel, touched, slice, isOver } = this.context;
    const gone = new Set(flows);
    await kernel.lookup(
      flows,
      'original',
      (at, entry) => sameKey(entry, flows[at]!) && gone.delete(flows[at]!),
    );
    for (const flow of gone) if (!isOver() && !touched.has(this.key.set(flow))) this.#delete(flow);
    await this.afterPage();
    if (slice.isOver) await slice.next();
  }

  #delete(flow: FlowFields): void {
    const { capture, revoked } = this.context;
    const isLogged = revoked.has(flow) ? capture.deleted(flow) : capture.reportGone(flow);
    if (isLogged) this.counts.deleted += 1;
    else this.isUnfinished ||= capture.destroys.isDelayed(this.key.set(flow));
  }
}
