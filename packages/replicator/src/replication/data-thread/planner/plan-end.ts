import type { FlowFields } from '@raftwall/flow-table';
import { Protocol } from '@raftwall/netlink/constants';
import { sameReply } from '../../flows/flow-place.ts';
import { stageOf } from '../../flows/flow-progress.ts';
import { isOffloaded } from '../../flows/offload.ts';
import {
  checksWindows,
  hasTrackedPackets,
  isClosedTcp,
  isHalfOpenTcp,
  isOpenTcp,
} from '../../flows/tcp-tracking.ts';
import { WriteResult } from '../messages/peer-message.ts';
import { type Decision, lookUp, refuse, report, take } from './decision.ts';
import { type Found, Reason, type Role, type Wanted } from './plan-facts.ts';
import { isUnseenConnection } from './plan-row.ts';

/** A Linux host gives up a connection after about this time without an answer. */
const absentMsMax = 900_000;
const stays = refuse(WriteResult.obsolete);
const waits = refuse(WriteResult.later);
const goes = take('delete');

/**
 * Plans a flow that has no row, that is, no committed flow in the replicated table. If packets still use its entry here, the entry is
 * reported to the active node. Otherwise it is deleted. Below, a copy is an entry that raftwall has created for another firewall's flow.
 */
export function planEnd(wanted: Wanted, found: Found | null, role: Role): Decision {
  const { reason, record } = wanted;
  // The deleted connection's pending record, this node's uncommitted state of it, was removed when the delete was committed. So a remaining
  // record, or an entry that packets have made within the last second, is of the tuple's next connection.
  if (wanted.isRecent || (record && record.entry !== 'missing')) return stays;
  if (role.mode === 'addOnly' && reason === Reason.revoked) return planOnMaster(wanted, found);
  if (role.mode !== 'standby') return stays;
  // A packet that only renews a timeout causes no event. So even if no event was lost, a flow that has expired on the active node may be in
  // use here.
  const mayBeUsed = role.forwards || (role.wasMaster && reason !== Reason.closed);
  if (reason === Reason.revoked || record?.isCovered || !(mayBeUsed || role.events !== 'complete'))
    return goes;
  if (found === null) return lookUp;
  const entry = found.same;
  if (entry === null) return stays;
  if (!role.isReplicated(entry)) return sameReply(entry, wanted.flow) ? goes : stays;
  // On a forwarding standby, a delete could hit the entry of the tuple's next SYN. So a closed entry is left to expire.
  if (role.forwards && isClosedTcp(entry) && !role.timeouts.isExtended(entry)) return stays;
  if (reason === Reason.extra && !role.isAdmitted(entry)) return role.forwards ? stays : goes;
  // A half-open entry may be a copy that was made so that a held SYN-ACK could pass, so it stays. If the handshake completes, an event
  // reports the connection.
  if (reason === Reason.expired && isHalfOpenTcp(entry) && role.timeouts.isRenewed(entry))
    return stays;
  // The entry may be a newer connection than the deleted row's. If it has had a packet since the row's connection began, it stays until the
  // log's next delete, or until a resync reports it.
  if (reason !== Reason.extra && isUnseenConnection(wanted, entry, role))
    return role.timeouts.idleMs(entry, !role.forwards) > wanted.ageMs ? goes : waits;
  return livesOn(wanted, entry, role) ? { ...report, result: WriteResult.obsolete } : goes;
}

/**
 * An operator has deleted the connection on the former MASTER. This MASTER deletes its copy too, unless the entry is of the tuple's next
 * connection.
 */
function planOnMaster({ flow, isNew }: Wanted, found: Found | null): Decision {
  if (isNew) return stays;
  if (found === null) return lookUp;
  const entry = found.same;
  return entry !== null && sameReply(entry, flow) && !checksWindows(entry) ? goes : stays;
}

function livesOn({ reason, flow }: Wanted, entry: FlowFields, role: Role): boolean {
  const { timeouts } = role;
  // A member that returns after a long time has entries of connections that have closed elsewhere.
  if (!role.forwards && timeouts.idleMs(entry) > role.uptimeMs + absentMsMax) return false;
  if (reason === Reason.extra) {
    if (isOpenTcp(entry)) return hasSeenPackets(entry);
    const isMissed = role.wasMaster || (role.forwards && role.events !== 'complete');
    // A helper or a timeout policy can give an entry that packets use a timeout as long as a copy's. So the timeout is not checked here.
    if (isOffloaded(entry) || (isMissed && entry.protocol !== Protocol.tcp)) return true;
  }
  if (reason === Reason.closed || stageOf(entry) < stageOf(flow)) return false;
  if (isOpenTcp(entry)) return hasSeenPackets(entry);
  return timeouts.isRenewed(entry) || timeouts.outlastsExtension(entry);
}

/**
 * Whether packets have used an established TCP entry in this kernel. Its timeout does not show that, because a copy gets the same timeout.
 */
function hasSeenPackets(entry: FlowFields): boolean {
  return checksWindows(entry) || hasTrackedPackets(entry);
}
