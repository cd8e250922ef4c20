/**
 * Plans the write of a row: a committed flow that the kernel should have.
 *
 * A row can be older than the kernel's entry, because the log is about a second behind the packets. So the plan first asks which of the two is
 * the later connection. `role.events` says how that can be known:
 * - `complete`: no event was lost since the last resync. Every connection that packets have made here then has a pending record (this
 *   node's uncommitted state of it), or is a new entry that is not replicated yet (`isNew`). Any other entry is older than the row.
 * - `lost` or `losing`: packets may have made an entry that the data thread does not know. Such an entry checks TCP windows. A copy, an entry
 *   that raftwall has created, does not, because it has `be_liberal`. The unknown entry stays if it has had a packet since the row's
 *   connection began (`keepIfLater`).
 *
 * The injection mode then decides what happens to an older entry:
 *
 *   standby  The kernel follows the table. The entry is updated or replaced. If packets pass here too, their progress is reported
 *            to the active node instead.
 *   addOnly  This firewall is MASTER, and not active yet. It keeps each entry that its packets may need (`masterKeeps`).
 *   active   The kernel is authoritative. A row only creates an entry that is missing.
 *
 * Invariants:
 * - A record that is newer than the row decides the entry, and the row writes nothing (`isRecordNewer`).
 * - A closed row is never written over a handshake of the last second, which is the tuple's next connection.
 * - On the active node, a row never replaces an entry.
 *
 * Example: fw1 commits a connection that fw2 has had as a record for a second. fw2 then plans the new row with the
 * reason `missing`. The record has created the entry already, so the plan is `none`. If the record never reached fw2, the plan is `create`.
 */
import type { FlowFields } from '@raftwall/flow-table';
import { Protocol, TcpState } from '@raftwall/netlink/constants';
import { flowDifference } from '../../flows/flow-difference.ts';
import { sameReply } from '../../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../../flows/flow-progress.ts';
import { isStray } from '../../flows/stray-entry.ts';
import {
  checksWindows,
  hasTrackedPackets,
  hasUnacknowledgedData,
  isClosedTcp,
  isOpenTcp,
  isReplied,
} from '../../flows/tcp-tracking.ts';
import { expiringSeconds, graceSeconds, movedSecondsMin } from '../../kernel/entry-timeouts.ts';
import { isInjectable } from '../../kernel/refused-attributes.ts';
import { WriteResult } from '../messages/peer-message.ts';
import { type Decision, lookUp, nothing, refuse, report, take } from './decision.ts';
import { type Found, type Known, Reason, type Role, RowNote, type Wanted } from './plan-facts.ts';
import { isNextHandshake } from './plan-record.ts';

export function planRow(row: Wanted, found: Found | null, role: Role): Decision {
  const { flow, reason } = row;
  const { mode, events } = role;
  // While events are being lost, the record's entry may be gone although no DESTROY was read.
  const mayBeGone = events === 'losing' && row.record?.entry === 'present' && !found?.same;
  if (isRecordNewer(row, role) && !mayBeGone)
    return isContested(row, role) ? refuse(WriteResult.later) : nothing;
  if (!isInjectable(flow))
    return refuse(isClosingTcp(flow) ? WriteResult.obsolete : WriteResult.incomplete);
  // A close must not hit the handshake of the tuple's next connection.
  if (isClosingTcp(flow) && row.isRecent) return nothing;
  if (found === null) {
    // A create needs no look-up, because it cannot harm an existing entry. If it fails, the look-up follows.
    if (reason === Reason.missing) return write('create', flow, role);
    const isKnown = events === 'complete' && !row.isNew && row.record === undefined;
    return reason === Reason.changed && mode === 'standby' && isKnown
      ? write('update', flow, role)
      : lookUp;
  }
  // The reason `changed` means that this MASTER had the entry. If it is gone and the row is closing, the connection has just ended here.
  if (mode === 'addOnly' && reason === Reason.changed && isClosingTcp(flow) && found.same === null)
    return refuse(WriteResult.obsolete);
  return (
    (found.same && keepSameKey(row, found.same, role)) ??
    (found.other && keepOther(row, found.other, found.otherKey, role)) ??
    write('create', flow, role)
  );
}

function write(action: 'create' | 'update', row: FlowFields, { mode, timeouts }: Role): Decision {
  return take(
    action,
    mode === 'active' ? timeouts.rearmedSeconds(row) : timeouts.timeoutSeconds(row),
  );
}

/**
 * Whether the key's pending record decides the entry instead of the row. A commit reaches the records before its rows are planned, so a
 * record has all that its row has, or is of a later connection.
 */
function isRecordNewer(row: Wanted, { mode }: Role): boolean {
  const { record, flow } = row;
  if (record === undefined || mode === 'active') return false;
  const isOpen = record.phase <= TcpState.established;
  if (record.entry === 'missing') return !isOpen && !record.isCovered;
  // The record's entry has left this kernel. For a protocol other than TCP that is an expiry and no close, so the row restores it. A
  // standby also restores an open TCP connection: the log counts there, even if the entry was deleted while the standby forwarded.
  if (record.entry === 'deleted')
    return record.phase !== TcpState.none && !(isOpen && mode === 'standby');
  // The row wins if the record is of a stray entry that was mistaken for a one-way stream. A stray entry is one that a packet of the row's
  // flow has made while the kernel lacked that flow (`isStray`).
  return record.phase !== TcpState.none || record.isLogged || !isStray(row.recordFlow, flow);
}

/** Whether the record has other NAT than the open row, and the active node has yet to decide between them. */
function isContested(row: Wanted, { mode, epoch }: Role): boolean {
  if (mode !== 'standby' || row.record!.isLogged || row.record!.reportedIn === epoch) return false;
  return !isClosingTcp(row.flow) && !sameReply(row.recordFlow, row.flow);
}

/**
 * Whether packets have opened another connection under the row's key while events were lost. Copies have `be_liberal`, so an entry that
 * checks TCP windows was made by packets in this kernel. But on a former MASTER, such an entry may be the row's own connection, which has
 * continued on another firewall.
 */
export function isUnseenConnection(row: Wanted, entry: FlowFields, role: Role): boolean {
  // If the key has the record of an open connection, the entry belongs to that record, and so is known. The active node has refused that
  // record, so the entry does not win against the row.
  if (row.record && row.record.phase <= TcpState.established) return false;
  // A firewall rule may have switched a flow's events off. So on a forwarding firewall, a dump can find an unknown entry even if no event
  // was lost.
  const isKnown = role.events === 'complete' && !(role.forwards && row.reason === Reason.dumped);
  // `isOwn`: packets have made the entry here. For a protocol other than TCP, the entry may be the real stream and the row a mistake:
  // packets of the stream have passed a firewall that lacked it, and the entry that they made there (`isStray`) was logged as a one-way
  // flow.
  const isOwn = isOpenTcp(entry)
    ? checksWindows(entry)
    : isStray(row.flow, entry) && role.timeouts.isRenewed(entry);
  if (isKnown || !isOwn || !isReplied(entry)) return false;
  return role.forwards || !role.wasMaster || !sameReply(row.flow, entry);
}

/** Decides about the entry that has the row's key. @returns null if the row replaces that entry */
function keepSameKey(row: Wanted, entry: FlowFields, role: Role): Decision | null {
  const { flow } = row;
  const { mode, forwards, timeouts } = role;
  const hasSameNat = sameReply(flow, entry);
  if (mode === 'active') return hasSameNat ? nothing : refuse(WriteResult.originalInUse);
  if (isClosingTcp(flow) && forwards && isNextHandshake(entry)) return nothing;
  if ((!hasSameNat || isClosingTcp(flow)) && isUnseenConnection(row, entry, role))
    return keepIfLater(row, entry, role);
  if (mode === 'addOnly') {
    if (timeouts.isEarlierUse(entry, flow)) return null;
    if (hasSameNat) return hasMissedClose(row, entry, role) ? write('update', flow, role) : nothing;
    return masterKeeps(row, entry, row, role) ? refuse(WriteResult.originalInUse) : null;
  }
  if (!hasSameNat) return row.isRecent ? refuse(WriteResult.later) : null;
  if (hasClosedOnOwner(row, entry, role)) return report;
  // The closing entry is of an earlier connection. It is replaced, because an update could not reset its TCP windows and flags.
  if (isClosingTcp(entry) && !isClosingTcp(flow)) return null;
  return (forwards ? reportPackets(row, entry, role) : null) ?? follow(flow, entry, role);
}

/**
 * Whether the log has missed a close on this firewall, as after an overload. Steering gives the flow to this firewall. So if the row's
 * connection began in this kernel, the closed entry is of that connection, and not of an earlier one.
 */
function hasClosedOnOwner(row: Wanted, entry: FlowFields, { isSteered }: Role): boolean {
  const isOwner = isSteered && (row.notes & RowNote.ownedElsewhere) === 0;
  return isOwner && row.isOwn && isClosedTcp(entry) && !isClosingTcp(row.flow);
}

/** Whether a MASTER's entry is the open copy of a connection that closed before the VIPs came. No packet would ever close it. */
function hasMissedClose(row: Wanted, entry: FlowFields, { events }: Role): boolean {
  const isCopy = events === 'complete' && !row.isNew && !checksWindows(entry);
  return isCopy && isClosingTcp(row.flow) && !isClosingTcp(entry);
}

/**
 * The row and the entry are two connections with one key, and the kernel does not show when the entry's connection began. The entry stays
 * and is reported if it has had a packet since the row's connection began.
 *
 * @returns null if the row replaces the entry
 */
function keepIfLater(
  { flow, notes, ageMs, isOwn }: Wanted,
  entry: FlowFields,
  role: Role,
): Decision | null {
  const { timeouts, forwards, mode, uptimeMs } = role;
  const isRival = !isClosingTcp(flow) && isReplied(flow);
  const hasTrafficLeft =
    notes & RowNote.ownedElsewhere || (mode === 'standby' && !forwards && role.wasMaster);
  if (isRival && hasTrafficLeft && !isOwn) return null;
  // The entry's idle time is derived from its timeout, so it is exact only to a second. It is rounded up, in the row's favor, if the
  // entry's last packet came before this daemon started and the row's connection began on another firewall. Traffic leaves a firewall whose
  // daemon is down, so the row is then the later connection.
  const idleMs = timeouts.idleMs(
    entry,
    isRival && !isOwn && timeouts.idleMs(entry, true) > uptimeMs,
  );
  return idleMs > ageMs ? null : { ...nothing, reports: 'next', seconds: idleMs / 1_000 };
}

/** Another flow's entry has one of the row's tuples, usually its NAT port. @returns null if the row replaces that entry */
function keepOther(row: Wanted, entry: FlowFields, known: Known, role: Role): Decision | null {
  const { flow, notes } = row;
  const { record } = known;
  if (role.mode === 'addOnly' && isStray(entry, flow)) return null;
  if (role.mode === 'active' || notes & RowNote.newerRival) return refuse(WriteResult.replyInUse);
  const isAhead =
    record?.entry === 'present' && !record.isCovered && record.phase < TcpState.lastAck;
  // The row is closed, and its entry has expired here. Packets have since given its NAT port to another connection, which stays.
  if (isClosedTcp(flow) && !isClosedTcp(entry) && (role.forwards || isAhead))
    return refuse(WriteResult.obsolete);
  if (isAhead || known.isRecent) return refuse(WriteResult.later);
  return role.mode === 'addOnly' && masterKeeps(row, entry, known, role)
    ? refuse(WriteResult.replyInUse)
    : null;
}

/**
 * Whether a MASTER that is not active keeps an entry that is in the row's way. Such a MASTER does not apply the log's deletes, so many of
 * its entries are of finished connections. It keeps an entry only if packets may still need that entry.
 */
function masterKeeps(
  row: Wanted,
  entry: FlowFields,
  known: Known,
  { timeouts, events }: Role,
): boolean {
  if (isClosedTcp(row.flow) || (isReplied(entry) && !isReplied(row.flow))) return true;
  if (isClosedTcp(entry)) return false;
  if (row.notes & RowNote.olderRival) return true;
  if ((timeouts.isUnused(entry) || isOpenTcp(entry)) && !checksWindows(entry)) return false;
  if (known.isNew) return known.isRecent || isReplied(entry);
  return events !== 'complete' && timeouts.idleMs(entry) <= row.ageMs;
}

/**
 * On a standby that forwards, most packets cause no event. So this function checks whether the entry has a later state or a renewed timeout
 * that the log lacks.
 *
 * @returns null if the entry has neither
 */
function reportPackets({ flow, reason }: Wanted, entry: FlowFields, role: Role): Decision | null {
  const { timeouts } = role;
  const lead = stageOf(entry) - stageOf(flow);
  if (lead > 0 && isOpenTcp(entry)) return report;
  if (lead > 0 && isClosingTcp(flow) && !timeouts.isExtended(entry)) return nothing;
  if (lead !== 0 || reason !== Reason.dumped) return null;
  if (!isOpenTcp(entry)) {
    // After an earlier report, the row's timeout may include the extra time `graceSeconds`. A timeout that a packet has set does not. So
    // `graceSeconds` is added to this entry's timeout before the two are compared.
    const leftSeconds = entry.timeoutSeconds + (isClosedTcp(entry) ? 0 : graceSeconds);
    const isNews =
      entry.protocol !== Protocol.tcp || leftSeconds > flow.timeoutSeconds + movedSecondsMin;
    // A repeated FIN takes a half-closed connection to TIME_WAIT, where the other direction's data still passes. So such an entry may be in
    // use.
    const isInUse = stageOf(entry) === TcpState.timeWait && !timeouts.isExtended(entry);
    return isNews && (isInUse || timeouts.isRenewed(entry)) ? report : null;
  }
  if (!hasTrackedPackets(entry)) return null;
  // The connection's packets renew only this kernel's entry, and the active node's would expire, by default after five days. So the entry
  // is reported when the row has less than half of its timeout left.
  if (entry.timeoutSeconds >= expiringSeconds)
    return 2 * flow.timeoutSeconds < timeouts.rearmedSeconds(flow) ? report : null;
  if (hasUnacknowledgedData(entry)) return { ...report, setsLiberal: true };
  // The entry is about to expire, so it is created again with a full timeout. The new entry has tracked no packets, so it is renewed again
  // only if further packets pass. A dead connection therefore still expires.
  return { ...write('create', flow, role), reports: 'same' };
}

/** A standby has the entry of the row's connection. @returns null if it has to be created again */
function follow(row: FlowFields, entry: FlowFields, role: Role): Decision | null {
  const { forwards, timeouts } = role;
  // Packets have used this entry, but no longer pass here. So its TCP windows and its count of retransmissions are stale. No update resets
  // them, so the entry is created again (docs/internals/windows.md).
  if (!forwards && hasTrackedPackets(entry)) return null;
  const isInUse =
    forwards && (isClosedTcp(entry) || (isOpenTcp(entry) && hasTrackedPackets(entry)));
  const isDue = !isInUse && timeouts.isDue(row, entry);
  if (isDue && timeouts.isFixed(entry)) return null;
  if (isDue || flowDifference('table', row, entry) !== 0) return write('update', row, role);
  return checksWindows(entry) && !isClosedTcp(entry) ? { ...nothing, setsLiberal: true } : nothing;
}
