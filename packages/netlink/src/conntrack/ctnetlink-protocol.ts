/** Numbers of ctnetlink (linux/netfilter/nfnetlink_conntrack.h). */

export const SUBSYSTEM_CTNETLINK = 1;
/** Expectations: what helpers expect to be opened. */
export const SUBSYSTEM_EXPECTATIONS = 2;

export const CtMessage = { new: 0, get: 1, delete: 2 } as const;

/** Multicast groups of conntrack events. */
export const CtGroup = { new: 1, update: 2, destroy: 3 } as const;

/** Multicast groups of expectation events. */
export const ExpectationGroup = { new: 4, destroy: 6 } as const;

export const CtaExpect = {
  master: 1,
  tuple: 2,
  mask: 3,
  timeout: 4,
  id: 5,
  helper: 6,
  zone: 7,
  flags: 8,
  policy: 9,
  nat: 10,
  nextHelper: 11,
} as const;

export const CtaExpectNat = { direction: 1, tuple: 2 } as const;

export const Cta = {
  tupleOriginal: 1,
  tupleReply: 2,
  status: 3,
  protoInfo: 4,
  help: 5,
  natSource: 6,
  timeout: 7,
  mark: 8,
  id: 12,
  natDestination: 13,
  tupleMaster: 14,
  seqAdjOriginal: 15,
  seqAdjReply: 16,
  zone: 18,
  labels: 22,
  synproxy: 24,
} as const;

export const CtaTuple = { ip: 1, proto: 2, zone: 3 } as const;
export const CtaIp = { v4Source: 1, v4Destination: 2, v6Source: 3, v6Destination: 4 } as const;

export const CtaProto = {
  number: 1,
  sourcePort: 2,
  destinationPort: 3,
  icmpId: 4,
  icmpType: 5,
  icmpCode: 6,
  icmpv6Id: 7,
  icmpv6Type: 8,
  icmpv6Code: 9,
} as const;

export const CtaProtoInfo = { tcp: 1, dccp: 2, sctp: 3 } as const;
export const CtaTcp = {
  state: 1,
  windowScaleOriginal: 2,
  windowScaleReply: 3,
  flagsOriginal: 4,
  flagsReply: 5,
} as const;
export const CtaDccp = { state: 1, role: 2, handshakeSequence: 3 } as const;
export const CtaSctp = { state: 1, tagOriginal: 2, tagReply: 3 } as const;

export const CtaNat = { v4Min: 1, v4Max: 2, proto: 3, v6Min: 4, v6Max: 5 } as const;
export const CtaProtoNat = { portMin: 1, portMax: 2 } as const;
export const CtaSeqAdj = { correctionPosition: 1, offsetBefore: 2, offsetAfter: 3 } as const;
export const CtaSynproxy = {
  initialSequence: 1,
  initialTimestamp: 2,
  timestampOffset: 3,
} as const;
export const CtaHelp = { name: 1 } as const;
