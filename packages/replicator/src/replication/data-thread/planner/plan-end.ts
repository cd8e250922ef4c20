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

/** Linux hosts give a connection up after about this time without an answer. */
const absentMsMax = 900_000;
const stays = refuse(WriteResult.obsolete);
const waits = refuse(WriteResult.later);
const goes = take('delete');

/** The table has no row for the flow. Its entry is reported if it lives on here, and is otherwise deleted. */
export function planEnd(wanted: Wanted, found: Found | null, role: Role): Decision {
  const { reason, record } = wanted;
  // A commit removes the record of its own connection. So a record or a handshake is of the tuple's next one.
  if (wanted.isRecent || (record && record.entry !== 'missing')) return stays;
  if (role.mode === 'addOnly' && reason === Reason.revoked) return planOnMaster(wanted, found);
  if (role.mode !== 'standby') return stays;
  // A packet that only renews a timeout causes no event, so complete events prove nothing about an expiry.
  const mayBeUsed = role.forwards || (role.wasMaster && reason !== Reason.closed);
  if (reason === Reason.revoked || record?.isCovered || !(mayBeUsed || role.events !== 'complete'))
    return goes;
  if (found === null) return lookUp;
  const entry = found.same;
  if (entry === null) return stays;
  if (!role.isReplicated(entry)) return sameReply(entry, wanted.flow) ? goes : stays;
  // A delete could hit the tuple's next SYN, so a closed entry expires by itself.
  if (role.forwards && isClosedTcp(entry) && !role.timeouts.isExtended(entry)) return stays;
  if (reason === Reason.extra && !role.isAdmitted(entry)) return role.forwards ? stays : goes;
  // It may be the copy that a held reply has made. The end of the handshake causes an event.
  if (reason === Reason.expired && isHalfOpenTcp(entry) && role.timeouts.isRenewed(entry))
    return stays;
  // This may be a newer connection than the row's. It stays until the log's next delete, or until a resync reports it.
  if (reason !== Reason.extra && isUnseenConnection(wanted, entry, role))
    return role.timeouts.idleMs(entry, !role.forwards) > wanted.ageMs ? goes : waits;
  return livesOn(wanted, entry, role) ? { ...report, result: WriteResult.obsolete } : goes;
}

/** An operator has deleted the connection on the former MASTER. Its copy goes here too, unless the entry shows that it is the tuple's next connection. */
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
    // A helper or a policy can give this kernel's own entry a timeout that looks like a copy's.
    if (isOffloaded(entry) || (isMissed && entry.protocol !== Protocol.tcp)) return true;
  }
  if (reason === Reason.closed || stageOf(entry) < stageOf(flow)) return false;
  if (isOpenTcp(entry)) return hasSeenPackets(entry);
  return timeouts.isRenewed(entry) || timeouts.outlastsExtension(entry);
}

/** The timeout of established TCP does not show that, because a copy has the same one. */
function hasSeenPackets(entry: FlowFields): boolean {
  return checksWindows(entry) || hasTrackedPackets(entry);
}
