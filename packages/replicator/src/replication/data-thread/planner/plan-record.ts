/**
 * Plans the write of a pending record: a connection that the log does not have yet, or not in this state.
 *
 * A record is written in every injection mode, so packets may be using the entries that are in its way. And no commit has decided about it, so
 * it may be late: its connection may have closed, and the tuple or the NAT port may have its next connection. The plan depends on the look-up:
 *
 *   the kernel has                           the plan
 *   nothing                                  Create the entry, unless this MASTER had the connection and has seen it end.
 *   the key with the same NAT                Bring the entry up to the record (`planSame`).
 *   the key with other NAT                   Replace the entry only if its connection is over (`mayReplace`), or the active node has decided so.
 *   another flow with the record's NAT port  The same for that flow (`planOther`).
 *
 * A refusal has one of four results. `later`: the sender may repeat the record. `obsolete`: the connection is over. `originalInUse` and
 * `replyInUse`: another connection has the key or the NAT port, and the active node decides between the two.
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
  // A resumed MASTER's kernel has seen every close, so its open entry is the tuple's next connection.
  if (same && isClosingTcp(flow) && (isNextHandshake(same) || (role.hasResumed && isOpenTcp(same))))
    return refuse(WriteResult.obsolete);
  if (same !== null && sameReply(same, flow)) return planSame(wanted, same, found.hasRaced, role);
  if (record.isLogged && record.entry !== 'present') {
    if (isClosingTcp(flow)) return refuse(WriteResult.obsolete);
    // The row will bring the flow. Only a held reply cannot wait for that, because it has to find a clash.
    if (role.mode !== 'active' && record.source !== 'claim') return refuse(WriteResult.later);
  }
  if (same !== null && !isDecided(record, role) && !mayReplace(flow, record, same))
    return refuse(isClosingTcp(flow) ? WriteResult.obsolete : WriteResult.originalInUse);
  return other === null ? create(wanted, role) : planOther(wanted, other, found.otherKey, role);
}

/** Most records are new flows, or advance an entry that no packet uses. They need no look-up. */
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
  // The firewall that saw the end of an older handshake may have died.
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
  // Its mode or the filter keeps it from the other firewalls, or its events were lost.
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

/** The connection began in this kernel before the daemon started. So an entry that packets have made is of it, or of a later one. */
function isOfEarlierRun(wanted: Wanted, { uptimeMs }: Role): boolean {
  return !wanted.record!.isLogged && wanted.isOwn && wanted.ageMs > uptimeMs;
}

/** The connection began in this kernel during its tenure, and another firewall returns its copy, or its last events may be lost. If the entry is gone, it has ended. */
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
    // The firewall that gave out the port lacks the other flow, so that has expired.
    if (isHalfOpenTcp(other) || (standing === 'logged' && !isOpenTcp(other))) return created;
  }
  // If the other flow is unreplied here, its held reply has yet to find the clash.
  const isFree =
    isDecided(record, role) && standing === 'logged' && (isReplied(other) || !role.forwards);
  return isFree ? created : refuse(WriteResult.replyInUse);
}

/** `over`: the entry's connection is closed or replaced. `new`: other firewalls may not know of it. */
function standingOf(known: Known, entry: FlowFields): 'over' | 'new' | 'logged' {
  const { record } = known;
  // The record is of the tuple's earlier connection.
  if (record !== undefined && !isReplied(entry) && known.isNew) return 'new';
  if (isClosedTcp(entry)) return 'over';
  if (record === undefined) return 'logged';
  const isClosed = record.phase === TcpState.lastAck;
  if (!sameReply(known.recordFlow, entry)) {
    // The record is of the tuple's next connection, unless it is a late report of an earlier one.
    const isReport =
      record.source === 'peer' && record.entry === 'missing' && record.predecessor === 'none';
    return isReport && (isClosed || !supersedes(known.recordFlow, entry)) ? 'logged' : 'over';
  }
  if (isClosed) return 'over';
  return record.source === 'active' && !record.isLocal ? 'logged' : 'new';
}

/** A handshake that restarts an entry keeps its status, and makes it check windows. While its SYN-ACK is held, no event shows that. */
export function isNextHandshake(entry: FlowFields): boolean {
  if (!isReplied(entry)) return true;
  return (
    isHalfOpenTcp(entry) && (entry.status & ConntrackStatus.assured) !== 0 && checksWindows(entry)
  );
}

/** Adds the progress that only the entry shows. @returns whether `flow` has changed */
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

/** A helper shifts sequence numbers without an event. An older shift would corrupt the stream. */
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

/** Whether the entry shows that the record's handshake has ended. Packets may be using it, so it must not be created again. */
function endsHandshake(record: Pending, same: FlowFields, hasRaced: boolean, role: Role): boolean {
  // An overwritten entry passes the rest of its handshake without an event.
  if (hasRaced && record.entry === 'present') return phaseOf(same) > TcpState.synReceived;
  return (
    isOpenTcp(same) &&
    (record.entry === 'present' || (record.source !== 'claim' && !isDecided(record, role)))
  );
}

/** The active node has given the tuples to this flow, so the flows that had them are over. */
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
    // An update could not reset the windows and flags of the earlier connection.
    return record.entry === 'present' || record.isLogged
      ? refuse(WriteResult.obsolete)
      : create(wanted, role);
  }
  const isTcp = flow.protocol === Protocol.tcp;
  const isStuck = isTcp && !isClosedTcp(entry) && stageOf(entry) < stageOf(flow);
  const hasOldMark = record.entry === 'missing' && markOf(flow) !== markOf(entry);
  if (!covers(entry, flow) || isStuck || hasOldMark) return take('update', seconds);
  const setsLiberal = mode === 'standby' && checksWindows(entry) && !isClosedTcp(entry);
  // Where packets pass, they keep the timeout themselves.
  const isUsed = record.isLocal && !hasRaced && (isTcp || mode === 'addOnly');
  const isDue =
    entry.timeoutSeconds + 1 < seconds || (mode === 'active' && timeouts.isExtended(entry));
  return {
    ...(isDue && !isUsed && !timeouts.isFixed(entry) ? take('renew', seconds) : nothing),
    setsLiberal,
  };
}

/** A flow without a generation may be the older one. A claim has one, even if its commit came with it. */
function mayReplace(
  flow: FlowFields,
  { isLogged, predecessor, source }: Pending,
  entry: FlowFields,
): boolean {
  if (!isLogged || source === 'claim') return predecessor === 'closed' || supersedes(flow, entry);
  // A standby that forwards has found it, and would lose it to the closed one.
  return !isReplied(entry) || (source === 'peer' && isOpenTcp(flow) && isClosedTcp(entry));
}
