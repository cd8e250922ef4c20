/**
 * A row is a committed flow in the table. Its flags record what this firewall's kernel has done with that flow. They are local: no log entry,
 * digest or checkpoint has them, so all rows have none after a start. Only this file changes them, with one function for each event.
 *
 * Four flags answer one question: if the kernel has no entry for the row, must raftwall create one, or has the flow ended?
 *
 *   state      flags                   a missing entry means
 *   unseen     none of the four        The kernel has never had the flow. Create it.
 *   present    inKernel, seenInKernel  An event was lost. A standby creates the entry again. The active node deletes the row.
 *   absent     seenInKernel            The entry has gone or was refused. A standby or a promotion creates it again.
 *   ended      destroyedHere           The flow has ended on this MASTER. A promotion must not bring it back.
 *   lost       needsRestore            The entry may have gone with a VIP, which ends no flow. A promotion brings it back.
 *
 * The other flags are notes of the resync and of the applier. The applier queues rows for the planner, which writes them to the kernel. A
 * promotion is the step in which a new MASTER writes all missing rows to its kernel, before it becomes the active node.
 *
 * Invariants:
 * - `inKernel` implies `seenInKernel`.
 * - `queued` is set when the applier queues a change of the row, and never while it is set already.
 *
 * Example: fw2 is a standby. A commit adds a row (unseen), and raftwall creates its entry (present). fw1 dies and fw2 becomes MASTER. The
 * connection closes before fw2 is active, so no delete enters the log (ended). fw2's promotion skips the row, and its first resync as the
 * active node deletes it.
 */
import type { FlowTable } from '@raftwall/flow-table';
import { invariant } from '../../base/invariant.ts';

export const RowFlag = {
  /** This kernel has the flow's entry. */
  inKernel: 1 << 0,
  /** This daemon has seen the flow in this kernel. Only then can a missing entry mean that the flow has ended. */
  seenInKernel: 1 << 1,
  /** The flow has ended in this kernel, and the log does not have its delete yet. */
  destroyedHere: 1 << 2,
  /** This kernel has destroyed the entry before the flow ended, or may have: for example because its NAT address was removed. */
  needsRestore: 1 << 3,
  /** The row's key waits in the applier's queue of changes. */
  queued: 1 << 4,
  /** The running scan, a resync's comparison of kernel and table, has found the row's entry. */
  dumped: 1 << 5,
  /** The previous scan did not find the row's entry. */
  missedOnce: 1 << 6,
  /** This active node has extended the timeout of the idle flow, and has seen no packet of the flow since. */
  keptIdle: 1 << 7,
  /** Packets have made the entry here, so the kernel checks its TCP windows. Entries that raftwall has created are not checked. */
  checksWindows: 1 << 8,
} as const;

const { inKernel, seenInKernel, destroyedHere, needsRestore, queued } = RowFlag;
const { dumped, missedOnce, keptIdle, checksWindows } = RowFlag;
const present = inKernel | seenInKernel;

function change(table: FlowTable, slot: number, set: number, clear: number): void {
  const flags = (table.localFlags(slot) & ~clear) | set;
  invariant((flags & present) !== inKernel, 'a row that is in the kernel has been seen there');
  table.setLocalFlags(slot, flags);
}

// The log

/**
 * The row's flags describe an earlier connection with the same tuple, so all are cleared. Either a commit has put a new connection into the
 * row, or the entry that was restored at boot has turned out to be outdated.
 */
export function noteReplaced(table: FlowTable, slot: number): void {
  table.setLocalFlags(slot, 0);
}

/** The log has committed a change that came from this kernel. @param isReplaced the row is of the tuple's next connection now */
export function noteOwnCommit(table: FlowTable, slot: number, isReplaced: boolean): void {
  const isMadeByPackets = isReplaced || (table.localFlags(slot) & inKernel) === 0;
  const set = isMadeByPackets ? present | checksWindows : present;
  change(table, slot, set, isReplaced ? destroyedHere | needsRestore : destroyedHere);
}

/**
 * The rows have lost their flags, as in a restart of the daemon. But this kernel is known to have had the flow since it became MASTER (see
 * `Tenure`).
 *
 * @param hasEnded the kernel is known to lack the flow now
 */
export function noteHadInTenure(table: FlowTable, slot: number, hasEnded: boolean): void {
  change(table, slot, hasEnded ? present | destroyedHere : present, 0);
}

// The applier

export function noteQueued(table: FlowTable, slot: number): void {
  invariant((table.localFlags(slot) & queued) === 0, 'a changed row is queued once');
  change(table, slot, queued, 0);
}

export function noteDequeued(table: FlowTable, slot: number): void {
  change(table, slot, 0, queued);
}

/** The row has been written to the kernel, or the kernel was found to have its entry already. */
export function noteWritten(table: FlowTable, slot: number): void {
  change(table, slot, present, destroyedHere | needsRestore);
}

/** The entry is getting `be_liberal`, which switches off its TCP window check, because its packets pass another firewall now. */
export function noteLiberal(table: FlowTable, slot: number): void {
  change(table, slot, 0, checksWindows);
}

// The kernel

/** The kernel has no entry of the row's connection. That does not show whether the flow has ended. */
export function noteAbsent(table: FlowTable, slot: number): void {
  change(table, slot, 0, inKernel);
}

/** The kernel lacks the entry, and the flow is not over. The entry has to be created again. */
export function noteStillOpen(table: FlowTable, slot: number): void {
  change(table, slot, 0, inKernel | destroyedHere);
}

/** The flow has ended in this kernel, which has therefore had it. */
export function noteEnded(table: FlowTable, slot: number): void {
  change(table, slot, destroyedHere | seenInKernel, 0);
}

/** The row is due to be deleted. Unlike `noteEnded`, this does not claim that the entry was of the row's own connection. */
export function noteDeleteDue(table: FlowTable, slot: number): void {
  change(table, slot, destroyedHere, 0);
}

/** The kernel has destroyed the entry although it had time left. Its NAT address may have been removed, and the flow may go on. */
export function noteSuspectDestroy(table: FlowTable, slot: number): void {
  change(table, slot, needsRestore, 0);
}

/** The kernel has destroyed the entry of a flow that is known to go on. The applier restores the entry, or else a promotion or resync. */
export function noteDestroyedEarly(table: FlowTable, slot: number): void {
  change(table, slot, needsRestore, present);
}

/** A promotion is about to create the lost entry again. */
export function noteRestoring(table: FlowTable, slot: number): void {
  change(table, slot, 0, needsRestore | inKernel);
}

// The resync

/**
 * A scan has found an entry with the row's key.
 *
 * @param isOfRow false if the row has changed since the scan began. The entry may then be of the tuple's earlier connection.
 * @param isRevoked an operator has deleted the flow, and the dump may be older than that delete
 */
export function noteDumped(
  table: FlowTable,
  slot: number,
  isOfRow: boolean,
  isCheckingWindows: boolean,
  isRevoked: boolean,
): void {
  const set = dumped | (isOfRow ? present : 0) | (isCheckingWindows ? checksWindows : 0);
  change(table, slot, set, isRevoked ? missedOnce : missedOnce | destroyedHere);
}

/** After its dump, the scan walks the table and has reached this row. `dumped` is cleared for the next scan. */
export function noteScanned(table: FlowTable, slot: number): void {
  change(table, slot, 0, dumped);
}

/** The active node's scan has not found the entry. A dump can skip an entry, so only a second miss deletes the row. */
export function noteMissed(table: FlowTable, slot: number): void {
  change(table, slot, missedOnce, 0);
}

/** The active node has extended the timeout of an idle flow, whose packets may pass a standby. */
export function noteKeptIdle(table: FlowTable, slot: number): void {
  change(table, slot, keptIdle, 0);
}

/** A packet has renewed the timeout since `noteKeptIdle`. */
export function noteUsedAgain(table: FlowTable, slot: number): void {
  change(table, slot, 0, keptIdle);
}
