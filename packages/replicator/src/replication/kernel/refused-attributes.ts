import { FlowAttribute } from '@raftwall/flow-table';
import { ConntrackStatus } from '@raftwall/netlink/constants';
import { Errno } from '../../base/ports.ts';

/** The attributes that may be left out if the kernel refuses them. The flow is still useful without them. */
const optional = ['master', 'helper', 'labels'] as const;

/** What the kernel means by an errno (ctnetlink_create_conntrack): no such master, no such helper, no room for labels. */
const culprits: ReadonlyMap<number, number> = new Map([
  [Errno.enoent, FlowAttribute.master],
  [Errno.eopnotsupp, FlowAttribute.helper],
  [Errno.enospc, FlowAttribute.labels],
]);

const sequenceAdjust = FlowAttribute.sequenceAdjustOriginal | FlowAttribute.sequenceAdjustReply;
const anyOptional = FlowAttribute.master | FlowAttribute.helper | FlowAttribute.labels;
/** These errnos do not show which attribute was refused. It may be any of the optional ones. */
const vague: ReadonlySet<number> = new Set([Errno.einval, Errno.erange]);

/**
 * Which attributes to leave out when a refused message is tried again, so that one bad attribute does not lose the flow (rule K13).
 *
 * @param sent attributes that the refused message carried.
 * @returns `FlowAttribute` bits; 0 if the errno is not about an attribute that may be left out.
 */
export function refusedAttributes(errno: number, sent: number): number {
  const suspected = culprits.get(errno) ?? (vague.has(errno) ? anyOptional : 0);
  return suspected & sent;
}

/** Names of attributes, for counters. */
export function namesOfRefused(attributes: number): readonly string[] {
  return optional.filter((it) => attributes & FlowAttribute[it]);
}

const sequenceAdjusted = ConntrackStatus.sequenceAdjust;

/**
 * Whether the flow may be written to a kernel. A flow that has the status bit for sequence adjustment but no offsets may not, because its
 * packets would get wrong sequence numbers (rule K13). Synproxy adjusts sequence numbers too, and sets the same bit.
 */
export function isInjectable(flow: {
  readonly status: number;
  readonly attributes: number;
}): boolean {
  return (flow.status & sequenceAdjusted) === 0 || (flow.attributes & sequenceAdjust) !== 0;
}
