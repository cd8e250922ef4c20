import { FlowAttribute, type FlowFields, type SequenceAdjust } from '@raftwall/flow-table';
import { ConntrackStatus, Protocol } from '@raftwall/netlink/constants';
import { markOf, sameReply } from './flow-place.ts';
import { isOffloaded } from './offload.ts';

/** The status bits that are compared: those that the flow's packets set. */
const comparedStatus = ConntrackStatus.seenReply | ConntrackStatus.assured;

type Same = (left: FlowFields, right: FlowFields) => boolean;

/** How to compare the attributes that few flows have, if both flows have them. NAT and timeouts are compared elsewhere. */
const comparisons: readonly (readonly [number, Same])[] = [
  [FlowAttribute.sctp, sameSctp],
  [FlowAttribute.dccp, (a, b) => a.dccpState === b.dccpState && a.dccpRole === b.dccpRole],
  [FlowAttribute.labels, (a, b) => a.labels.every((byte, at) => byte === b.labels[at])],
  [
    FlowAttribute.sequenceAdjustOriginal,
    (a, b) => sameAdjust(a.sequenceAdjustOriginal, b.sequenceAdjustOriginal),
  ],
  [
    FlowAttribute.sequenceAdjustReply,
    (a, b) => sameAdjust(a.sequenceAdjustReply, b.sequenceAdjustReply),
  ],
  [FlowAttribute.synproxy, sameSynproxy],
];

const rare = comparisons.reduce((all, [attribute]) => all | attribute, 0);

/**
 * The attributes that only the kernel that sees the flow's packets can know. If that kernel's entry has one of them, and the row (the
 * committed flow in the table) lacks it, the row has missed an update.
 */
const learnt =
  FlowAttribute.tcp |
  FlowAttribute.labels |
  FlowAttribute.sequenceAdjustOriginal |
  FlowAttribute.sequenceAdjustReply |
  FlowAttribute.synproxy;

/**
 * The attributes in which the row and the entry differ, apart from timeout and NAT. SEEN_REPLY and ASSURED are never cleared, so a side
 * that has such a bit is only ahead of the other. The bit therefore counts only if the side to be repaired lacks it.
 *
 * @param truth which side is authoritative; `none` is compared as `table`.
 * @returns `FlowAttribute` bits.
 */
export function flowDifference(
  truth: 'kernel' | 'table' | 'none',
  row: FlowFields,
  entry: FlowFields,
): number {
  let set = 0;
  const missing = truth === 'kernel' ? entry.status & ~row.status : row.status & ~entry.status;
  const isMissing = (missing & comparedStatus) !== 0;
  if (isMissing || (truth === 'kernel' && hasMovedPath(row, entry))) set |= FlowAttribute.status;
  if (markOf(row) !== markOf(entry)) set |= FlowAttribute.mark;
  const both = row.attributes & entry.attributes;
  if (both & FlowAttribute.tcp && row.tcpState !== entry.tcpState) set |= FlowAttribute.tcp;
  if (both & rare) set |= rareDifference(both, row, entry);
  if (truth === 'kernel') set |= entry.attributes & ~row.attributes & learnt;
  return set;
}

/** Like `flowDifference`, but just `FlowAttribute.reply` if the entry has other NAT than the row. */
export function entryDifference(
  truth: 'kernel' | 'table' | 'none',
  row: FlowFields,
  entry: FlowFields,
): number {
  return sameReply(row, entry) ? flowDifference(truth, row, entry) : FlowAttribute.reply;
}

function rareDifference(both: number, row: FlowFields, entry: FlowFields): number {
  let set = 0;
  for (const [attribute, isSame] of comparisons) {
    if (both & attribute && !isSame(row, entry)) set |= attribute;
  }
  return set;
}

/**
 * Whether the flow has entered or left a flowtable, which causes no event. A flow's timeout is valid only outside a flowtable, so the row
 * has to record where the flow is. TCP does not count, because its timeout follows from its state.
 */
function hasMovedPath(row: FlowFields, entry: FlowFields): boolean {
  return entry.protocol !== Protocol.tcp && isOffloaded(row) !== isOffloaded(entry);
}

function sameSctp(left: FlowFields, right: FlowFields): boolean {
  return (
    left.sctpState === right.sctpState &&
    left.sctpVerificationTagOriginal === right.sctpVerificationTagOriginal &&
    left.sctpVerificationTagReply === right.sctpVerificationTagReply
  );
}

function sameAdjust(left: SequenceAdjust, right: SequenceAdjust): boolean {
  return (
    left.correctionPosition === right.correctionPosition &&
    left.offsetBefore === right.offsetBefore &&
    left.offsetAfter === right.offsetAfter
  );
}

function sameSynproxy(left: FlowFields, right: FlowFields): boolean {
  return (
    left.synproxyInitialSequence === right.synproxyInitialSequence &&
    left.synproxyInitialTimestamp === right.synproxyInitialTimestamp &&
    left.synproxyTimestampOffset === right.synproxyTimestampOffset
  );
}
