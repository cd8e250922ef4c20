import { FlowAttribute, type FlowFields, type SequenceAdjust } from '@raftwall/flow-table';

/** The attributes that the kernel does not repeat in a flow's later events. */
export const specialAttributes =
  FlowAttribute.master |
  FlowAttribute.labels |
  FlowAttribute.helper |
  FlowAttribute.synproxy |
  FlowAttribute.sequenceAdjustOriginal |
  FlowAttribute.sequenceAdjustReply;
/** A change of these attributes is committed without delay: a session may depend on it, and only the log brings it to the standbys. */
export const promptAttributes = specialAttributes | FlowAttribute.sctp | FlowAttribute.dccp;

type Copier = (into: FlowFields, from: FlowFields) => void;

/** How to copy each of the attributes that few flows have. */
const rareCopiers: readonly (readonly [number, Copier])[] = [
  [
    FlowAttribute.sctp,
    (into, from) => {
      into.sctpState = from.sctpState;
      into.sctpVerificationTagOriginal = from.sctpVerificationTagOriginal;
      into.sctpVerificationTagReply = from.sctpVerificationTagReply;
    },
  ],
  [
    FlowAttribute.dccp,
    (into, from) => {
      into.dccpState = from.dccpState;
      into.dccpRole = from.dccpRole;
      into.dccpSequenceHigh = from.dccpSequenceHigh;
      into.dccpSequenceLow = from.dccpSequenceLow;
    },
  ],
  [FlowAttribute.labels, (into, from) => into.labels.set(from.labels)],
  [
    FlowAttribute.helper,
    (into, from) => {
      into.helper = from.helper;
    },
  ],
  [
    FlowAttribute.master,
    (into, from) => {
      into.masterSource.set(from.masterSource);
      into.masterDestination.set(from.masterDestination);
      into.masterProtocol = from.masterProtocol;
      into.masterL4 = from.masterL4;
    },
  ],
  [
    FlowAttribute.sequenceAdjustOriginal,
    (into, from) => copyAdjust(into.sequenceAdjustOriginal, from.sequenceAdjustOriginal),
  ],
  [
    FlowAttribute.sequenceAdjustReply,
    (into, from) => copyAdjust(into.sequenceAdjustReply, from.sequenceAdjustReply),
  ],
  [
    FlowAttribute.synproxy,
    (into, from) => {
      into.synproxyInitialSequence = from.synproxyInitialSequence;
      into.synproxyInitialTimestamp = from.synproxyInitialTimestamp;
      into.synproxyTimestampOffset = from.synproxyTimestampOffset;
    },
  ],
  [
    FlowAttribute.zoneDirection,
    (into, from) => {
      into.zoneDirection = from.zoneDirection;
      into.replyZone = from.replyZone;
    },
  ],
];

function copyAdjust(into: SequenceAdjust, from: SequenceAdjust): void {
  into.correctionPosition = from.correctionPosition;
  into.offsetBefore = from.offsetBefore;
  into.offsetAfter = from.offsetAfter;
}

const rare = rareCopiers.reduce((all, [attribute]) => all | attribute, 0);

function copyTcp(into: FlowFields, from: FlowFields): void {
  into.tcpState = from.tcpState;
  into.tcpWindowScaleOriginal = from.tcpWindowScaleOriginal;
  into.tcpWindowScaleReply = from.tcpWindowScaleReply;
  into.tcpFlagsOriginal = from.tcpFlagsOriginal;
  into.tcpFlagsReply = from.tcpFlagsReply;
}

/**
 * Copies the attributes that `from` carries and keeps the others, because an event may lack attributes that the flow's earlier events had
 * (rule K5).
 */
export function mergeFlow(into: FlowFields, from: FlowFields): void {
  const { attributes } = from;
  if (attributes & FlowAttribute.reply) {
    into.replySource.set(from.replySource);
    into.replyDestination.set(from.replyDestination);
    into.replyL4 = from.replyL4;
  }
  if (attributes & FlowAttribute.status) into.status = from.status;
  if (attributes & FlowAttribute.timeout) into.timeoutSeconds = from.timeoutSeconds;
  if (attributes & FlowAttribute.mark) into.mark = from.mark;
  if (attributes & FlowAttribute.tcp) copyTcp(into, from);
  if (attributes & rare) {
    for (const [attribute, copy] of rareCopiers) if (attributes & attribute) copy(into, from);
  }
  into.attributes |= attributes;
}
