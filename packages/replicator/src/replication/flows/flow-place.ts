import {
  FlowAttribute,
  type FlowFields,
  type FlowKeyFields,
  FlowKeyProbe,
  FlowRecord,
} from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import { type Prefix, prefixContains, sameAddress } from '../../base/address.ts';

export const natStatus = ConntrackStatus.sourceNat | ConntrackStatus.destinationNat;

/** Whether the flow is in one of these conntrack zones, in either direction. */
export function isInZone(flow: FlowFields, zones: ReadonlySet<number>): boolean {
  const isDirectional = (flow.attributes & FlowAttribute.zoneDirection) !== 0;
  const isReplyZoned = isDirectional && flow.zoneDirection === 2;
  return zones.has(flow.zone) || (isReplyZoned && zones.has(flow.replyZone));
}

/** Whether any address of the flow, in either tuple, is in one of the prefixes. */
export function touches(flow: FlowFields, prefixes: readonly Prefix[]): boolean {
  return prefixes.some(
    (prefix) =>
      prefix.family === flow.family &&
      (prefixContains(prefix, flow.originalSource) ||
        prefixContains(prefix, flow.originalDestination) ||
        prefixContains(prefix, flow.replySource) ||
        prefixContains(prefix, flow.replyDestination)),
  );
}

/**
 * Whether two flows have the same original tuple. Family, protocol and zone are not compared: the flows must be known to agree in those, as
 * after a look-up.
 */
export function sameKey(left: FlowKeyFields, right: FlowKeyFields): boolean {
  return (
    left.originalL4 === right.originalL4 &&
    sameAddress(left.originalSource, right.originalSource) &&
    sameAddress(left.originalDestination, right.originalDestination)
  );
}

const [replyKey, replyProbe] = [new FlowRecord(), new FlowKeyProbe()];

/** The reply tuple as a hashed key, valid until the next call. */
export function replyProbeOf(flow: FlowFields): FlowKeyProbe {
  return replyProbe.set(replyKeyOf(flow, replyKey));
}

/** The reply tuple as a key. */
export function replyKeyOf(flow: FlowFields, key: FlowRecord = new FlowRecord()): FlowRecord {
  key.copyKeyFrom(flow);
  key.originalSource.set(flow.replySource);
  key.originalDestination.set(flow.replyDestination);
  key.originalL4 = flow.replyL4;
  return key;
}

/**
 * Replaces the flow's original tuple by its reply tuple, for a netlink command. The kernel finds an entry by either tuple. With the reply
 * tuple, the command cannot hit the client's next connection, provided that the next connection has another NAT port.
 */
export function nameByReply(flow: FlowRecord): void {
  if (flow.attributes & FlowAttribute.zoneDirection) return;
  flow.originalSource.set(flow.replySource);
  flow.originalDestination.set(flow.replyDestination);
  flow.originalL4 = flow.replyL4;
}

/** Whether two flows with the same original tuple also have the same reply tuple, and so the same NAT. */
export function sameReply(left: FlowFields, right: FlowFields): boolean {
  return (
    left.replyL4 === right.replyL4 &&
    sameAddress(left.replySource, right.replySource) &&
    sameAddress(left.replyDestination, right.replyDestination)
  );
}

export function markOf(flow: FlowFields): number {
  return flow.attributes & FlowAttribute.mark ? flow.mark >>> 0 : 0;
}
