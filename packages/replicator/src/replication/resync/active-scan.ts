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
 * Which timeouts the active node still has to reset. As a standby it saw no packets, so it gave extended timeouts to its copies, the
 * entries that raftwall has created. `all`: no complete resync has reset them yet. `rest`: one resync has, and a second checks again,
 * because a flow may have begun to close while its timeout was being set. `none`: both resyncs are done.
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

/**
 * The active node's resync. Its kernel is authoritative, so the differences go to the log, which updates the rows, the committed flows of
 * the table.
 */
export class ActiveScan extends Scan<ActiveScanContext> {
  /**
   * `#gone`: the rows whose entries the kernel no longer has. `#stranded`: the rows with NAT to an address that has stayed on another
   * firewall, so that their replies cannot come here.
   */
  readonly #gone = new FlowKeyList(this.context.options.resync.deletesMax);
  readonly #stranded = new FlowKeyList(this.context.options.resync.deletesMax);

  /**
   * The first `foundMax` replied flows without a row that this scan has found. Most are merely new, and their events arrive during the
   * scan.
   */
  readonly #found: FlowKeyProbe[] = [];

  /** The unreplied flows to check. `onExtra` notes a flow again for the next scan if it still has no reply and no row. */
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
    // The stranded flows are deleted from the kernel too. Their next packets create new entries, with a NAT address that works here.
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
    // The VIPs have left this node, so it does not log the entry. Either the entry is a copy of the next MASTER's connection, which that
    // MASTER logs itself. Or this node reports the entry to the next active node, once it is a standby.
    if (hasLostTraffic() && !hasGap()) return false;
    if (!this.#isAdmitted(entry) || !capture.isDue(entry)) return false;
    if (isReplied(entry) && this.#found.length < foundMax)
      this.#found.push(new FlowKeyProbe().set(entry));
    if (capture.report(entry, false)) this.counts.created += 1;
    return false;
  }

  /**
   * A row without an entry. A dump can skip entries, so the flow counts as ended only after a second miss or its DESTROY event. A flow that
   * this kernel has never had is created in the kernel instead, unless its row has expired.
   */
  protected onMissing(slot: number, hasEvent: boolean): void {
    const { table, applier, room, capture, revoked } = this.context;
    const flags = table.localFlags(slot);
    if (hasEvent || capture.window.pendingKind(this.key.set(this.row)) === PendingKind.delete)
      return;
    // The renewals of an established connection are not logged. So the connection may be alive although its row has expired, and may be
    // missing here only because this kernel is full.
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
   * A row outside the replication filter. Events of such flows are ignored, so only a resync can delete the row. If the configured filter
   * excludes the flow, the row is deleted now. If a firewall's address excludes it, that address may really be a VIP that not every member
   * knows as one yet, and the flow may go on here. So that row is deleted only when it has expired and the kernel lacks its entry.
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

  /**
   * Whether an entry without a row is to be replicated. A closed or unreplied flow is replicated only if a later packet has renewed its
   * timeout.
   */
  #isAdmitted(entry: FlowFields): boolean {
    const { deadlines, closedDeadlines, clock, admission } = this.context;
    const expires = isClosedTcp(entry) && !this.context.applier.timeouts.isExtended(entry);
    if (expires && !closedDeadlines.hasMoved(this.key, clock.nowMs(), entry.timeoutSeconds))
      return false;
    if (admission.isAdmitted(entry)) return true;
    if (!admission.isAdmittedOneWay(entry)) return false;
    return deadlines.hasMoved(this.key, clock.nowMs(), entry.timeoutSeconds);
  }

  /** Deletes the rows of flows that the dump lacked. A dump may skip entries, so each flow is looked up first. */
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
