import { FlowAttribute, type FlowFields, type FlowRecord } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol, TcpState } from '@raftwall/netlink/constants';
import { flowDifference } from '../../flows/flow-difference.ts';
import { sameReply } from '../../flows/flow-place.ts';
import { addProgress, isClosingTcp, stageOf } from '../../flows/flow-progress.ts';
import { mergeFlow } from '../../flows/merge-flow.ts';
import { isReplied } from '../../flows/tcp-tracking.ts';

/** One node's knowledge of one connection. */
export interface Version {
  readonly flow: FlowFields;
  /** Tells this connection from the others with its tuple; a later connection has a higher number. 0: the connection that the log has. */
  generation: number;
  /** Orders the changes of attributes whose values do not show which is newer, such as the mark. The higher revision wins. */
  revision: number;
}

/** The result of `merge`. `rival`: the two versions have the same original tuple but different NAT, so the active node has to choose one. */
export type Merged = 'older' | 'rival' | 'unchanged' | 'advanced' | 'replaced';

const { reply, status, timeout, tcp } = FlowAttribute;
const revised = ~(reply | status | timeout | tcp);
export const trafficStatus = ConntrackStatus.seenReply | ConntrackStatus.assured;

/**
 * Merges `incoming` into `known`. Unless two versions are rivals (see `Merged`), neither the order of merges nor a repeated merge matters.
 */
export function merge(known: Version & { flow: FlowRecord }, incoming: Version): Merged {
  if (incoming.generation < known.generation) return 'older';
  if (isRival(known, incoming)) return 'rival';
  if (incoming.generation === known.generation) {
    return advance(known, incoming) ? 'advanced' : 'unchanged';
  }
  known.flow.copyFrom(incoming.flow);
  known.generation = incoming.generation;
  known.revision = incoming.revision;
  return 'replaced';
}

/** Whether `flow` has all that `seen` shows of the same connection, apart from the timeout. */
export function covers(flow: FlowFields, seen: FlowFields): boolean {
  return hasStatusOf(flow, seen) && phaseOf(flow) >= phaseOf(seen) && !isRevised(flow, seen);
}

export function hasStatusOf(flow: FlowFields, seen: FlowFields): boolean {
  return (seen.status & ~flow.status & trafficStatus) === 0;
}

/**
 * Whether `change` differs from `flow` in an attribute that revisions order, such as the mark. Only the attributes that `change` carries
 * are compared, because an event omits unchanged ones.
 */
export function isRevised(flow: FlowFields, change: FlowFields): boolean {
  const attributes = change.attributes & revised;
  return attributes !== 0 && (flowDifference('kernel', flow, change) & attributes) !== 0;
}

/** The TCP state, with TIME_WAIT and CLOSE counted as LAST_ACK: in all three the connection is closed. It is 0 for other protocols. */
export function phaseOf(flow: FlowFields): number {
  return Math.min(stageOf(flow), TcpState.lastAck);
}

/**
 * Whether `newer` replaces `older`, which has the same original tuple and other NAT. For example, an answered TCP handshake replaces an
 * open connection, because a server answers a SYN only if the client has given up the old connection.
 */
export function supersedes(newer: FlowFields, older: FlowFields): boolean {
  if (isClosingTcp(older) || !isReplied(older)) return true;
  // A UDP flow that is not ASSURED was a single exchange, so it can be replaced too. A UDP stream may still depend on its NAT port.
  const wasQuery =
    newer.protocol === Protocol.udp && (older.status & ConntrackStatus.assured) === 0;
  return (newer.protocol === Protocol.tcp || wasQuery) && isReplied(newer) && !isClosingTcp(newer);
}

function isRival(known: Version, { flow, generation }: Version): boolean {
  if ((flow.attributes & reply) === 0 || sameReply(known.flow, flow)) return false;
  return generation === known.generation || !supersedes(flow, known.flow);
}

function advance(known: Version, { flow: seen, revision }: Version): boolean {
  const { flow } = known;
  const { attributes } = seen;
  // The version with the later TCP state provides the timeout; with equal states, the longer timeout is kept. All closing states count as
  // equal here: if each version has seen the FIN of one end, the connection is closed, so neither version's state is the true one.
  const lead =
    Math.min(stageOf(seen), TcpState.finWait) - Math.min(stageOf(flow), TcpState.finWait);
  let hasChanged = (attributes & status) !== 0 && addProgress(flow, seen);
  if (
    attributes & timeout &&
    (lead > 0 || (lead === 0 && seen.timeoutSeconds > flow.timeoutSeconds))
  ) {
    flow.timeoutSeconds = seen.timeoutSeconds;
    flow.attributes |= timeout;
    hasChanged = true;
  }
  const taken = attributes & revised & (revision > known.revision ? ~0 : ~flow.attributes);
  known.revision = Math.max(known.revision, revision);
  if (taken === 0) return hasChanged;
  seen.attributes = taken;
  hasChanged ||= isRevised(flow, seen);
  mergeFlow(flow, seen);
  seen.attributes = attributes;
  return hasChanged;
}
