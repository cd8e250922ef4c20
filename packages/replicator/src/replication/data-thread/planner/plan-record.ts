/**
 * Plans the write of a pending record: a connection that the log does not have yet, or not in this state.
 *
 * A record is written in every injection mode, so packets may be using the entries that have its tuples. And the log has not ordered the record,
 * so it may be late: its connection may have closed, and a newer connection may have the tuple or the NAT port. The plan depends on the look-up:
 *
 *   the kernel has                           the plan
 *   nothing                                  Create the entry, unless this MASTER had the connection and has seen it end.
 *   the key with the same NAT                Update the entry to the record's state (`planSame`).
 *   the key with other NAT                   Replace the entry only if its connection is over (`mayReplace`), or the active node has decided so.
 *   another flow with the record's NAT port  Replace that flow's entry on similar conditions (`planOther`).
 *
 * A refusal has one of four results. `later`: the sender may repeat the record. `obsolete`: the connection is over. `originalInUse` and
 * `replyInUse`: another connection has the key or the NAT port, and the active node decides between the two.
 *
 * Terms: a record is `logged` if the log has created its connection. The committed flow is then a row of the replicated table. A claim is a
 * record whose sender holds the connection's first reply until this kernel has the flow. A tenure is the time in which this MASTER has a
 * filled kernel and alone forwards the group's packets.
 *
 * Invariants:
 * - A close is never written to an entry that may be the tuple's next connection.
 * - An update never takes an entry back to an earlier TCP state, except to repair a write that raced with a packet.
 * - The result is never `delete`. An entry goes only when the record's own entry replaces it.
 *
 * Example: fw2 is a standby, and has the entry of 10.0.0.5:4000 with the NAT port 5000 in TIME_WAIT. The client uses its port again, and fw1 sends
 * a record with the NAT port 5001. The first plan is `create`, without a look-up, and the kernel answers EEXIST. The second plan sees the old
 * entry. Its connection is closed, so the plan is `create` again, and the writer deletes the old entry in the same send.
 */
import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol, TcpState } from '@raftwall/netlink/constants';
import { markOf, sameReply } from '../../flows/flow-place.ts';
import { addProgress, isClosingTcp, stageOf } from '../../flows/flow-progress.ts';
import { isStray } from '../../flows/stray-entry.ts';
import {
  checksWindows,
  isClosedTcp,
  isHalfOpenTcp,
  isOpenTcp,
  isReplied,
} from '../../flows/tcp-tracking.ts';
import { graceSeconds } from '../../kernel/entry-timeouts.ts';
import { isInjectable } from '../../kernel/refused-attributes.ts';
import { repeatMs, WriteResult } from '../messages/peer-message.ts';
import { covers, phaseOf, supersedes } from '../records/merge.ts';
import type { Pending } from '../records/pending.ts';
import { type Decision, lookUp, nothing, refuse, take } from './decision.ts';
import type { Found, Known, Role, Wanted } from './plan-facts.ts';

export function planRecord(wanted: Wanted, found: Found | null, role: Role): Decision {
  const [flow, record] = [wanted.flow, wanted.record!];
  const hasMissedClose = !record.isLocal && !isClosingTcp(flow) && wanted.hasClosedHere === true;
  const mayHaveClosed = hasMissedClose || isOfTenure(wanted, role);
  if (found === null) return mayHaveClosed ? lookUp : planExpected(wanted, role);
  const { same, other } = found;
  if (same !== null && mayBeNext(wanted, same, role)) return refuse(WriteResult.later);
  if (same !== null && !found.hasRaced && wasReplaced(wanted, same, role))
    return { ...refuse(WriteResult.obsolete), reports: 'next' };
  if (mayHaveClosed && (same === null || !sameReply(same, flow)))
    return refuse(WriteResult.obsolete);
  if (hasMissedClose && same !== null && isClosingTcp(same)) return refuse(WriteResult.obsolete);
  // A close must not hit the tuple's next connection. The entry is of that connection if it is a new handshake. On a MASTER that kept the
  // traffic across a restart of its daemon, any open entry is too, because the close has passed this kernel and would have closed the old
  // entry.
  if (same && isClosingTcp(flow) && (isNextHandshake(same) || (role.hasResumed && isOpenTcp(same))))
    return refuse(WriteResult.obsolete);
  if (same !== null && sameReply(same, flow)) return planSame(wanted, same, found.hasRaced, role);
  if (record.isLogged && record.entry !== 'present') {
    if (isClosingTcp(flow)) return refuse(WriteResult.obsolete);
    // The log has this connection, so its row will create the entry. Only a claim cannot wait for the row, because the claim's sender holds
    // the first reply until it learns whether the NAT port clashes here.
    if (role.mode !== 'active' && record.source !== 'claim') return refuse(WriteResult.later);
  }
  if (same !== null && !isDecided(record, role) && !mayReplace(flow, record, same))
    return refuse(isClosingTcp(flow) ? WriteResult.obsolete : WriteResult.originalInUse);
  return other === null ? create(wanted, role) : planOther(wanted, other, found.otherKey, role);
}

/** The plan before a look-up. Most records are new flows, or advance an entry that no packet uses, and those need no look-up. */
function planExpected(wanted: Wanted, role: Role): Decision {
  const { entry, isLogged, isLocal } = wanted.record!;
  if (entry === 'missing')
    return isLogged || !isInjectable(wanted.flow) ? lookUp : create(wanted, role);
  const isUnused = !isLocal && (role.isSteered || (role.mode === 'standby' && !role.forwards));
  return isUnused ? take('update', secondsOf(wanted, role)) : lookUp;
}

function create(wanted: Wanted, role: Role): Decision {
  const { flow, record } = wanted;
  if (!isInjectable(flow) || (record!.isLogged && !role.isAdmitted(flow)))
    return refuse(WriteResult.obsolete);
  return take('create', secondsOf(wanted, role));
}

/** The timeout of the record's entry. */
export function secondsOf(wanted: Wanted, { mode, timeouts }: Role): number {
  const [flow, { source, isLocal }] = [wanted.flow, wanted.record!];
  const isUsed = mode === 'active' || mode === 'addOnly';
  if (isClosedTcp(flow)) return timeouts.closedSeconds(flow);
  if (!isUsed) return timeouts.timeoutSeconds(flow);
  // A handshake may have completed on a firewall that died before it could report that. So a handshake that stays half-open gets a timeout
  // that is long enough for an idle connection.
  const isOrphan =
    timeouts.mayBeEstablished(flow) || (isHalfOpenTcp(flow) && wanted.ageMs > repeatMs);
  if (isOpenTcp(flow) || isOrphan || source === 'active')
    return timeouts.rearmedSeconds(flow, isHalfOpenTcp(flow));
  return flow.timeoutSeconds + (isLocal ? 0 : graceSeconds);
}

/** Whether the entry may be of the tuple's next connection, which has no record yet. */
function mayBeNext({ record, isNew, isRecent }: Wanted, entry: FlowFields, role: Role): boolean {
  if (record!.phase <= TcpState.established)
    return record!.source === 'peer' && stageOf(entry) === TcpState.synSent && isRecent;
  // The record is closing. A newer connection has no record if it is not to be replicated yet (because of its replication mode or the
  // admission rules), or if its events were lost.
  const isUnknown = (isNew && isReplied(entry)) || (role.events !== 'complete' && role.forwards);
  return isUnknown && !isClosingTcp(entry);
}

/** Whether packets have replaced the record's entry by one with other NAT: while events were lost, or before this daemon started. */
function wasReplaced(wanted: Wanted, entry: FlowFields, role: Role): boolean {
  const [flow, record] = [wanted.flow, wanted.record!];
  if (sameReply(flow, entry) || isClosingTcp(entry) || !role.isAdmitted(entry)) return false;
  if (record.entry === 'present') return role.events !== 'complete';
  return isOfEarlierRun(wanted, role) && isOpenTcp(entry) && checksWindows(entry);
}

/**
 * Whether the unlogged connection began in this kernel before this daemon started. An entry that packets have made is then of this
 * connection or of a later one, and never of an earlier one.
 */
function isOfEarlierRun(wanted: Wanted, { uptimeMs }: Role): boolean {
  return !wanted.record!.isLogged && wanted.isOwn && wanted.ageMs > uptimeMs;
}

/**
 * Whether the unlogged connection began in this kernel during the present tenure, and the record may not show the connection's end: another
 * firewall has sent the record back, or the connection's last events may be lost. In that case, a missing entry means that the connection
 * has ended.
 */
function isOfTenure(wanted: Wanted, role: Role): boolean {
  const record = wanted.record!;
  if (record.isLogged || !wanted.isOwn) return false;
  if (isOfEarlierRun(wanted, role)) return role.hasResumed === true;
  const mayMissEnd = !record.isLocal || record.entry === 'present';
  return mayMissEnd && Boolean(role.tenureMs) && wanted.ageMs < role.tenureMs!;
}

/** Another flow's entry has the record's NAT port. */
function planOther(wanted: Wanted, other: FlowFields, known: Known, role: Role): Decision {
  const [flow, record] = [wanted.flow, wanted.record!];
  const [standing, created] = [standingOf(known, other), create(wanted, role)];
  if (isClosedTcp(flow)) return refuse(WriteResult.obsolete);
  if (standing === 'over' || isStray(other, flow) || created.action === 'none') return created;
  if (record.source === 'claim') {
    if (!isReplied(other)) return { ...created, result: WriteResult.clashed };
    // The claim's sender could give out the port only because its kernel lacks the other flow. So the other flow has expired there, and is
    // replaced here too.
    if (isHalfOpenTcp(other) || (standing === 'logged' && !isOpenTcp(other))) return created;
  }
  // If the active node has given the port to the record's flow, a logged flow loses it. The exception is an unreplied flow on a forwarding
  // firewall: its entry stays, so that the clash is detected when its own first reply is held.
  const isFree =
    isDecided(record, role) && standing === 'logged' && (isReplied(other) || !role.forwards);
  return isFree ? created : refuse(WriteResult.replyInUse);
}

/**
 * Classifies an entry that is in a record's way. `over`: its connection is closed or replaced. `new`: other firewalls may not know of the
 * connection. `logged`: neither of these, so the active node is assumed to know the connection.
 */
function standingOf(known: Known, entry: FlowFields): 'over' | 'new' | 'logged' {
  const { record } = known;
  // Packets have just made this unreplied entry, so the record with its key is of the tuple's earlier connection.
  if (record !== undefined && !isReplied(entry) && known.isNew) return 'new';
  if (isClosedTcp(entry)) return 'over';
  if (record === undefined) return 'logged';
  const isClosed = record.phase === TcpState.lastAck;
  if (!sameReply(known.recordFlow, entry)) {
    // The record with the entry's key has other NAT. Normally that record is of the tuple's next connection, so the entry's connection is
    // over. The exception is another firewall's late report of an earlier connection.
    const isReport =
      record.source === 'peer' && record.entry === 'missing' && record.predecessor === 'none';
    return isReport && (isClosed || !supersedes(known.recordFlow, entry)) ? 'logged' : 'over';
  }
  if (isClosed) return 'over';
  return record.source === 'active' && !record.isLocal ? 'logged' : 'new';
}

/**
 * Whether the entry is the handshake of the tuple's next connection: it is unreplied, or a handshake has reused an old entry. No event
 * shows a reuse while the SYN-ACK is held. So a reused entry is recognized by its state: half-open, still ASSURED, and without
 * `be_liberal`.
 */
export function isNextHandshake(entry: FlowFields): boolean {
  if (!isReplied(entry)) return true;
  return (
    isHalfOpenTcp(entry) && (entry.status & ConntrackStatus.assured) !== 0 && checksWindows(entry)
  );
}

/** Adds to the record's `flow` the progress that only the looked-up entry shows. @returns whether its TCP state or status has changed */
export function learn(flow: FlowFields, record: Pending, found: Found, role: Role): boolean {
  const { same } = found;
  if (same === null || !sameReply(same, flow)) return false;
  if (record.isLogged || record.entry === 'present' || role.mode !== 'standby')
    learnOffsets(flow, same);
  if (isHalfOpenTcp(flow) && endsHandshake(record, same, found.hasRaced, role))
    return Boolean(establish(flow));
  const isOwn = record.isLogged || (record.entry === 'present' && !found.hasRaced);
  return isOwn && isClosingTcp(flow) && isClosingTcp(same) && addProgress(flow, same);
}

/**
 * Takes the entry's sequence offsets if they are newer than the flow's. A conntrack helper changes them without an event, and writing older
 * ones back would corrupt the stream.
 */
function learnOffsets(flow: FlowFields, entry: FlowFields): void {
  for (const side of ['sequenceAdjustOriginal', 'sequenceAdjustReply'] as const) {
    if ((flow.attributes & entry.attributes & FlowAttribute[side]) === 0) continue;
    const [own, its] = [flow[side].correctionPosition, entry[side].correctionPosition];
    if (its !== 0 && (own === 0 || ((its - own) | 0) > 0)) Object.assign(flow[side], entry[side]);
  }
}

export function establish(flow: FlowFields): FlowFields {
  flow.status |= ConntrackStatus.seenReply | ConntrackStatus.assured;
  flow.tcpState = TcpState.established;
  return flow;
}

/**
 * Whether the entry shows that the record's handshake has ended. Packets may then be using the entry, so it must not be deleted and created
 * again.
 */
function endsHandshake(record: Pending, same: FlowFields, hasRaced: boolean, role: Role): boolean {
  // The last write has raced with the handshake, and may have overwritten the entry. The rest of the handshake then causes no event, so any
  // state after SYN_RECV counts as its end.
  if (hasRaced && record.entry === 'present') return phaseOf(same) > TcpState.synReceived;
  return (
    isOpenTcp(same) &&
    (record.entry === 'present' || (record.source !== 'claim' && !isDecided(record, role)))
  );
}

/**
 * Whether this standby has the record from the active node. That node has given the tuples to this flow, so the flows that had them before
 * are over.
 */
function isDecided({ source }: Pending, { mode }: Role): boolean {
  return source === 'active' && mode === 'standby';
}

/** The entry has both of the record's tuples. */
function planSame(wanted: Wanted, entry: FlowFields, hasRaced: boolean, role: Role): Decision {
  const [flow, record, seconds] = [wanted.flow, wanted.record!, secondsOf(wanted, role)];
  const { mode, timeouts } = role;
  if (phaseOf(entry) > phaseOf(flow)) {
    if (record.entry === 'present' && hasRaced) return take('update', seconds);
    const hasBegunHere = isOfEarlierRun(wanted, role) || isOfTenure(wanted, role);
    if (isClosedTcp(entry) && checksWindows(entry) && hasBegunHere)
      return refuse(WriteResult.obsolete);
    // The entry is further on than the record. Either the record is late, or the entry is of the tuple's earlier connection. In the second
    // case the entry is replaced, because an update could not reset its TCP windows and flags.
    return record.entry === 'present' || record.isLogged
      ? refuse(WriteResult.obsolete)
      : create(wanted, role);
  }
  const isTcp = flow.protocol === Protocol.tcp;
  const isStuck = isTcp && !isClosedTcp(entry) && stageOf(entry) < stageOf(flow);
  const hasOldMark = record.entry === 'missing' && markOf(flow) !== markOf(entry);
  if (!covers(entry, flow) || isStuck || hasOldMark) return take('update', seconds);
  const setsLiberal = mode === 'standby' && checksWindows(entry) && !isClosedTcp(entry);
  // If packets use the entry in this kernel, they renew its timeout themselves.
  const isUsed = record.isLocal && !hasRaced && (isTcp || mode === 'addOnly');
  const isDue =
    entry.timeoutSeconds + 1 < seconds || (mode === 'active' && timeouts.isExtended(entry));
  return {
    ...(isDue && !isUsed && !timeouts.isFixed(entry) ? take('renew', seconds) : nothing),
    setsLiberal,
  };
}

/**
 * Whether the record may replace an entry that has its key and other NAT. A logged record may be the older of the two connections, so it
 * replaces an entry only in a few cases. A claim is always of a new connection, so it is treated as unlogged even if its commit has
 * arrived.
 */
function mayReplace(
  flow: FlowFields,
  { isLogged, predecessor, source }: Pending,
  entry: FlowFields,
): boolean {
  if (!isLogged || source === 'claim') return predecessor === 'closed' || supersedes(flow, entry);
  // An open connection that a forwarding standby reports replaces a closed entry. If the record were refused, that standby would delete the
  // entry of its open connection.
  return !isReplied(entry) || (source === 'peer' && isOpenTcp(flow) && isClosedTcp(entry));
}
