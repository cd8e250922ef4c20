/**
 * The Linux kernel's constants for connection tracking, and their names as conntrack(8) prints them. This module imports
 * nothing, so `@raftwall/netlink/constants` loads no native code.
 */

// linux/socket.h.
export const AF_UNIX = 1;
export const AF_INET = 2;
export const AF_INET6 = 10;
export const AF_NETLINK = 16;
export const AF_PACKET = 17;

/** The address families of a flow. */
export const AddressFamily = { ipv4: AF_INET, ipv6: AF_INET6 } as const;

// linux/netfilter.h. NFPROTO_IPV4 and NFPROTO_IPV6 equal AF_INET and AF_INET6.
export const NFPROTO_INET = 1;
const NFPROTO_NETDEV = 5;
export const NFPROTO_BRIDGE = 7;

/** The nftables table, of the family inet, that has raftwalld's own rules. */
export const OWN_TABLE = 'raftwall';
/** The table with which raftwalld blocks conntrackd. */
export const CONNTRACKD_TABLE = 'raftwall_conntrackd';
/** The tables with the steering rules, and their families. */
export const STEERING_TABLE = 'raftwall_steering';
export const STEERING_FAMILIES: readonly number[] = [NFPROTO_NETDEV, AF_INET, AF_INET6];
/** The tables, of the families ip and ip6, that count packets during a planned move or a change of the rules. One of the family inet counts VRRP adverts. */
export const DRILL_TABLE = 'raftwall_drill';
/** For a moment, it has the sets of a ruleset that is being checked. It has no rules. */
export const SCRATCH_TABLE = 'raftwall_scratch';
/** All nftables tables of raftwalld. */
export const OWN_TABLES: readonly string[] = [
  OWN_TABLE,
  CONNTRACKD_TABLE,
  STEERING_TABLE,
  DRILL_TABLE,
  SCRATCH_TABLE,
];

/** NFPROTO_*, by the names that nft uses. */
export const NFT_FAMILIES: Readonly<Record<string, number>> = {
  inet: 1,
  ip: 2,
  arp: 3,
  netdev: 5,
  bridge: 7,
  ip6: 10,
};

/** IPPROTO_* of linux/in.h and linux/in6.h. */
export const Protocol = {
  icmp: 1,
  tcp: 6,
  udp: 17,
  dccp: 33,
  gre: 47,
  esp: 50,
  ah: 51,
  icmpv6: 58,
  sctp: 132,
  udpLite: 136,
} as const;

/** The protocols whose flows have a server port. */
export const serviceProtocols: readonly number[] = [
  ...[Protocol.tcp, Protocol.udp, Protocol.dccp],
  ...[Protocol.sctp, Protocol.udpLite],
];

type ProtocolNumbers = {
  readonly [Name in keyof typeof Protocol as Lowercase<Name>]: (typeof Protocol)[Name];
};

/** `Protocol` by lower-case name, as the configuration spells it. */
export const PROTOCOL_NUMBERS: ProtocolNumbers = Object.freeze(
  Object.fromEntries(
    Object.entries(Protocol).map(([name, number]) => [name.toLowerCase(), number]),
  ) as ProtocolNumbers,
);

/** Protocol names by number, as `conntrack -L` prints them. It has no name for ESP and AH. */
export const protocolNames: Readonly<Record<number, string>> = Object.fromEntries(
  Object.entries(PROTOCOL_NUMBERS)
    .filter(([, number]) => number !== Protocol.esp && number !== Protocol.ah)
    .map(([name, number]) => [number, name]),
);

/** Protocols whose tuple has two ports, or the two keys of GRE. */
export const portProtocols: ReadonlySet<number> = new Set([
  Protocol.tcp,
  Protocol.udp,
  Protocol.dccp,
  Protocol.gre,
  Protocol.sctp,
  Protocol.udpLite,
]);

/** The type of the reply tuple, by ICMP type: invmap of nf_conntrack_proto_icmp.c. Other types map to themselves. */
export const icmpInverseTypes: ArrayLike<number> = inverseTypes([
  [8, 0],
  [13, 14],
  [15, 16],
  [17, 18],
]);

/** The same for ICMPv6: invmap of nf_conntrack_proto_icmpv6.c. */
export const icmpv6InverseTypes: ArrayLike<number> = inverseTypes([
  [128, 129],
  [139, 140],
]);

function inverseTypes(pairs: readonly (readonly [number, number])[]): Uint8Array {
  const inverse = Uint8Array.from({ length: 256 }, (_, type) => type);
  for (const [query, answer] of pairs) {
    inverse[query] = answer;
    inverse[answer] = query;
  }
  return inverse;
}

/** IPS_* bits of a conntrack entry's status: enum ip_conntrack_status of nf_conntrack_common.h. */
export const ConntrackStatus = {
  expected: 1 << 0,
  seenReply: 1 << 1,
  assured: 1 << 2,
  confirmed: 1 << 3,
  sourceNat: 1 << 4,
  destinationNat: 1 << 5,
  sequenceAdjust: 1 << 6,
  sourceNatDone: 1 << 7,
  destinationNatDone: 1 << 8,
  dying: 1 << 9,
  fixedTimeout: 1 << 10,
  template: 1 << 11,
  untracked: 1 << 12,
  /** IPS_NAT_CLASH: the kernel reuses the bit of the obsolete IPS_UNTRACKED. */
  natClash: 1 << 12,
  helper: 1 << 13,
  offload: 1 << 14,
  hardwareOffload: 1 << 15,
} as const;

/** The kernel's names of the status bits without `IPS_`, by bit number. */
export const statusNames: readonly string[] = [
  'EXPECTED',
  'SEEN_REPLY',
  'ASSURED',
  'CONFIRMED',
  'SRC_NAT',
  'DST_NAT',
  'SEQ_ADJUST',
  'SRC_NAT_DONE',
  'DST_NAT_DONE',
  'DYING',
  'FIXED_TIMEOUT',
  'TEMPLATE',
  'UNTRACKED',
  'HELPER',
  'OFFLOAD',
  'HW_OFFLOAD',
];

/** TCP_CONNTRACK_*: enum tcp_conntrack of nf_conntrack_tcp.h. */
export const TcpState = {
  none: 0,
  synSent: 1,
  synReceived: 2,
  established: 3,
  finWait: 4,
  closeWait: 5,
  lastAck: 6,
  timeWait: 7,
  close: 8,
  synSent2: 9,
} as const;

/** The highest TCP state that the kernel accepts. */
export const TCP_STATE_MAX = TcpState.synSent2;

/** The states after a FIN or a RST. */
export const tcpClosingStates: ReadonlySet<number> = new Set([
  TcpState.finWait,
  TcpState.closeWait,
  TcpState.lastAck,
  TcpState.timeWait,
  TcpState.close,
]);

/** The names of `TcpState`, by number. */
export const tcpStateNames = [
  'NONE',
  'SYN_SENT',
  'SYN_RECV',
  'ESTABLISHED',
  'FIN_WAIT',
  'CLOSE_WAIT',
  'LAST_ACK',
  'TIME_WAIT',
  'CLOSE',
  'SYN_SENT2',
] as const;

/** SCTP_CONNTRACK_*, by number: enum sctp_conntrack of nf_conntrack_sctp.h. */
export const sctpStateNames: readonly string[] = [
  'NONE',
  'CLOSED',
  'COOKIE_WAIT',
  'COOKIE_ECHOED',
  'ESTABLISHED',
  'SHUTDOWN_SENT',
  'SHUTDOWN_RECD',
  'SHUTDOWN_ACK_SENT',
  'HEARTBEAT_SENT',
];

/** CT_DCCP_*, by number: enum ct_dccp_states of nf_conntrack_dccp.h. */
export const dccpStateNames: readonly string[] = [
  'NONE',
  'REQUEST',
  'RESPOND',
  'PARTOPEN',
  'OPEN',
  'CLOSEREQ',
  'CLOSING',
  'TIMEWAIT',
];

/** The state names of all protocols, each once. */
export const stateNames: readonly string[] = [
  ...new Set([...tcpStateNames, ...sctpStateNames, ...dccpStateNames]),
];

/** IP_CT_TCP_FLAG_* bits of one direction (nf_conntrack_tcp.h). */
export const ConntrackTcpFlag = {
  windowScale: 0x01,
  sackPermitted: 0x02,
  closeInit: 0x04,
  beLiberal: 0x08,
  dataUnacknowledged: 0x10,
  maxAckSet: 0x20,
} as const;

/** NF_CT_EXPECT_* bits of an expectation (nf_conntrack_common.h). */
export const ExpectationFlag = { permanent: 1 << 0, inactive: 1 << 1, userspace: 1 << 2 } as const;

/** The names of `ExpectationFlag`, by bit number. */
export const expectationFlagNames: readonly string[] = ['PERMANENT', 'INACTIVE', 'USERSPACE'];
