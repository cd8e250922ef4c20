import { FlowAttribute, type FlowFields } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol, TcpState } from '@raftwall/netlink/constants';
import { sameReply } from '../flows/flow-place.ts';
import { addProgress, isClosingTcp, stageOf } from '../flows/flow-progress.ts';
import { isStray } from '../flows/stray-entry.ts';
import {
  checksWindows,
  isClosedTcp,
  isHalfOpenTcp,
  isOpenTcp,
  isReplied,
} from '../flows/tcp-tracking.ts';
import type { GroupSettings } from './channel.ts';
import { covers, phaseOf, supersedes } from './merge.ts';
import { Verdict } from './peer-message.ts';
import type { Pending } from './pending-records.ts';

/** The entries that have a record's original tuple and its reply tuple. */
export interface Found {
  readonly same: FlowFields | null;
  readonly other: FlowFields | null;
  /** `over`: a pending record has closed or replaced the other flow. `new`: the record's sender may not know of it. */
  readonly otherIs: 'over' | 'new' | 'logged';
  /** The last write raced with a packet, so `same` may have a state that no packet gave it. */
  readonly hasRaced: boolean;
}

export interface Plan {
  /** `renew` leaves the state alone. `create` deletes the entries that were found first. */
  readonly command: 'none' | 'renew' | 'update' | 'create';
  /** If the kernel takes it. */
  readonly verdict: number;
}

type Wanted = Pick<Pending, 'entry' | 'isLogged' | 'source' | 'followsClose'>;
type Role = Pick<GroupSettings, 'mode' | 'forwards'>;

const refuse = (verdict: number): Plan => ({ command: 'none', verdict });
const take = (command: Plan['command']): Plan => ({ command, verdict: Verdict.taken });

/** Chooses the command that brings a pending record into the kernel. */
export function plan(flow: FlowFields, record: Wanted, found: Found, role: Role): Plan {
  const { same, other, hasRaced } = found;
  // A close never touches the tuple's next handshake.
  if (same !== null && isClosingTcp(flow) && isNextHandshake(same)) return refuse(Verdict.obsolete);
  if (same !== null && sameReply(same, flow)) return planSame(flow, record, same, hasRaced);
  if (record.isLogged && record.entry !== 'present') {
    if (isClosingTcp(flow)) return refuse(Verdict.obsolete);
    // The row brings it, but a claim has yet to find a clash.
    if (role.mode !== 'active' && record.source !== 'claim') return refuse(Verdict.later);
  }
  if (same !== null && !isDecided(record, role) && !mayReplace(flow, record, same)) {
    return refuse(isClosingTcp(flow) ? Verdict.obsolete : Verdict.originalInUse);
  }
  if (other === null) return take('create');
  if (isClosedTcp(flow)) return refuse(Verdict.obsolete);
  if (found.otherIs === 'over' || isStray(other, flow)) return take('create');
  if (record.source === 'claim' && !isReplied(other))
    return { command: 'create', verdict: Verdict.clashed };
  if (record.source === 'claim' && isHalfOpenTcp(other)) return take('create');
  // The firewall that gave out the port lacks the other flow, so that has expired.
  if (record.source === 'claim' && found.otherIs === 'logged' && !isOpenTcp(other))
    return take('create');
  // The claim of an unreplied flow's port has yet to find the clash.
  const isFree =
    isDecided(record, role) && found.otherIs === 'logged' && (isReplied(other) || !role.forwards);
  return isFree ? take('create') : refuse(Verdict.replyInUse);
}

/** A handshake that restarts an entry keeps its status, and makes it check windows. While its SYN-ACK is held, no event shows that. */
function isNextHandshake(entry: FlowFields): boolean {
  if (!isReplied(entry)) return true;
  return (
    isHalfOpenTcp(entry) && (entry.status & ConntrackStatus.assured) !== 0 && checksWindows(entry)
  );
}

/** Adds the progress that only the entry shows. @returns whether `flow` has changed */
export function learn(flow: FlowFields, record: Wanted, found: Found, role: Role): boolean {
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
function endsHandshake(record: Wanted, same: FlowFields, hasRaced: boolean, role: Role): boolean {
  // An overwritten entry passes the rest of its handshake without an event.
  if (hasRaced && record.entry === 'present') return phaseOf(same) > TcpState.synReceived;
  return (
    isOpenTcp(same) &&
    (record.entry === 'present' || (record.source !== 'claim' && !isDecided(record, role)))
  );
}

/** The active node has given the tuples to this flow, so the flows that had them are over. */
function isDecided({ source }: Wanted, { mode }: Role): boolean {
  return source === 'active' && mode === 'standby';
}

function planSame(flow: FlowFields, record: Wanted, entry: FlowFields, hasRaced: boolean): Plan {
  if (phaseOf(entry) > phaseOf(flow)) {
    if (record.entry === 'present' && hasRaced) return take('update');
    // An update could not reset the windows and flags of the earlier connection.
    return record.entry === 'present' || record.isLogged
      ? refuse(Verdict.obsolete)
      : take('create');
  }
  const isStuck =
    flow.protocol === Protocol.tcp && !isClosedTcp(entry) && stageOf(entry) < stageOf(flow);
  return take(covers(entry, flow) && !isStuck ? 'renew' : 'update');
}

/** A flow without a generation may be the older one. A claim has one, even if its commit came with it. */
function mayReplace(
  flow: FlowFields,
  { isLogged, followsClose, source }: Wanted,
  entry: FlowFields,
): boolean {
  if (!isLogged || source === 'claim') return followsClose || supersedes(flow, entry);
  // A standby that forwards has found it, and would lose it to the closed one.
  return !isReplied(entry) || (source === 'peer' && isOpenTcp(flow) && isClosedTcp(entry));
}
