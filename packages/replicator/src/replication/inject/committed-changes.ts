/**
 * The state machine calls this class for each row (committed flow) of a traffic group that a commit creates, changes or removes. The class
 * decides whether this kernel has to be changed too, and queues the row in the applier if so. The data thread chooses the netlink command
 * later. `addOnly` is the mode of a MASTER that is not the active node.
 *
 *   injection mode   a created or changed row                                      a removed row
 *   active           came from this kernel, so only the row's local flags change   is ignored
 *   standby          is queued                                                     has its entry deleted
 *   addOnly          is queued, unless the flow is of this kernel's own tenure,    keeps its entry until this node is a standby again,
 *                    or the commit is from before this daemon started              unless an operator has deleted the flow
 *   blocked          is left to the resync that follows when this mode ends        as in `addOnly`
 *
 * A tenure is the time for which this kernel has been MASTER since it was last filled from the table (`ended/tenure.ts`).
 *
 * Invariants:
 * - No commit is written back to the kernel that it came from. The connection may have ended since, and the write would bring it back.
 * - A row that replaces the tuple's earlier connection starts without that connection's flags.
 *
 * Example: fw1 is MASTER and active, and proposes a new connection. It loses its quorum, so its mode becomes `addOnly`, and the connection closes.
 * The quorum returns and commits the create. The row is of fw1's own tenure, so it is not queued, and fw1's next resync deletes it.
 */

import { type ExpectationFields, type FlowFields, FlowRecord } from '@raftwall/flow-table';
import { invariant } from '../../base/invariant.ts';
import type { LocalDisk } from '../../base/ports.ts';
import { Reason } from '../data-thread/planner/plan-facts.ts';
import { noteOwnCommit, noteReplaced, noteStillOpen, RowFlag } from '../flows/row-flags.ts';
import { isClosedTcp, isOpenTcp } from '../flows/tcp-tracking.ts';
import type { GroupContext } from '../group-context.ts';
import { isRenewedElsewhere } from '../kernel/entry-timeouts.ts';
import type { Applier } from './applier.ts';

interface Context
  extends Pick<
    GroupContext,
    | 'appliedIndex'
    | 'domain'
    | 'group'
    | 'isReady'
    | 'options'
    | 'replayedUntil'
    | 'state'
    | 'table'
    | 'tenure'
  > {
  readonly applier: Applier;
  readonly disk?: LocalDisk | undefined;
}

/**
 * If a deleted row had more time left than this, its flow did not expire. The row of an expired flow may still show some time, because its
 * timeout is only as recent as the active node's last dump. Dumps are at most 20 s apart, and a commit follows within a second.
 */
const expiredSecondsMax = 23;

export class CommittedChanges {
  readonly #context: Context;
  readonly #row = new FlowRecord();

  constructor(context: Context) {
    this.#context = context;
  }

  flowTouched(slot: number): void {
    // The commit has changed only the timeout. A standby gives its entries extra time, so they outlast the row's new timeout. A standby
    // therefore does not queue the row.
    const { table, applier, tenure } = this.#context;
    if (applier.mode === 'active') noteOwnCommit(table, slot, false);
    else if (applier.mode !== 'addOnly') this.#revive(slot);
    else if (!tenure.isOwnEpoch) this.#queue(slot, false);
  }

  /** A row that this kernel has had in its tenure is not written again. If its entry is gone, the flow has ended. */
  flowChanged(slot: number, replaced: boolean): void {
    const { table, applier, tenure } = this.#context;
    const hasHad = applier.mode === 'active' || tenure.covers(table.localIndex(slot));
    if (hasHad) noteOwnCommit(table, slot, replaced);
    else this.#queue(slot, replaced);
  }

  #queue(slot: number, replaced: boolean): void {
    const { table, applier } = this.#context;
    invariant(applier.mode !== 'active', 'no commit is written to the kernel that it came from');
    if (replaced) noteReplaced(table, slot);
    else this.#revive(slot);
    if (!this.#isHistory) applier.enqueue(slot);
  }

  /** A row is about to leave the table. An entry outside the replication filter stays in this kernel. */
  flowRemoved(row: FlowFields, isRevoked = false): void {
    const { table, applier, domain, isReady } = this.#context;
    if (applier.mode === 'active' || !(domain.contains(row) || domain.isStranded(row))) return;
    // A row's timeout starts to run when this node applies the commit. A node that is catching up applies old commits late, so there the
    // time left does not show how the flow ended.
    const hasTimeLeft = row.timeoutSeconds > expiredSecondsMax && isReady();
    const cause =
      isOpenTcp(row) || isClosedTcp(row) || hasTimeLeft ? Reason.closed : Reason.expired;
    const slot = table.find(row);
    const generation = slot < 0 ? 0 : table.generation(slot);
    applier.end(row, isRevoked ? Reason.revoked : cause, generation);
    if (isRevoked && this.#isNewsToKernel) applier.revoke(row, generation);
    // The removed flow may have kept another row with the same reply tuple (NAT port) out of the kernel. That row can be written now.
    const rival = slot < 0 ? -1 : table.findRival(slot);
    if (rival >= 0 && applier.mode === 'standby') applier.enqueue(rival);
  }

  expectationChanged(expectation: ExpectationFields, change: 'expected' | 'gone'): void {
    const { applier, tenure } = this.#context;
    const isOwn = applier.mode === 'addOnly' && tenure.isOwnEpoch;
    if (!isOwn && !this.#isHistory) applier.expectationChanged(expectation, change);
  }

  /**
   * Whether the commit is new to this kernel. A commit is not new if this node proposed it, or if an earlier run of the daemon has applied
   * it. The deletes of such a commit are not repeated, because the kernel may already have newer connections with the same tuples.
   */
  get #isNewsToKernel(): boolean {
    const { state, group, options, disk, appliedIndex, replayedUntil } = this.#context;
    const appliedBefore = disk?.stamp?.applied.index ?? replayedUntil();
    return state.group(group).node !== options.node && appliedIndex() >= appliedBefore;
  }

  /**
   * Whether a MASTER is replaying a commit from before this daemon started. Such commits are not written to the kernel. A MASTER would
   * carry out their creates but not the later deletes, and so keep each flow that has ended since.
   */
  get #isHistory(): boolean {
    const { applier, appliedIndex, replayedUntil } = this.#context;
    return applier.mode === 'addOnly' && appliedIndex() < replayedUntil();
  }

  /**
   * A commit shows that the flow goes on. If its entry has expired here, that may be only because the packets pass another firewall. The
   * row then loses `destroyedHere` and `inKernel`, the flags that would keep the entry from being created again. In the mode `addOnly`,
   * rows without `destroyedHere` are checked too, because a late commit of this node's own changes clears that flag.
   */
  #revive(slot: number): void {
    const { table, applier } = this.#context;
    const flags = table.localFlags(slot);
    if ((flags & RowFlag.destroyedHere) === 0 && applier.mode !== 'addOnly') return;
    table.read(slot, this.#row);
    if (!isRenewedElsewhere(this.#row)) return;
    noteStillOpen(table, slot);
  }
}
