import { AF_INET, AF_INET6, Protocol } from '../constants.ts';
import * as nft from './nft-expressions.ts';
import { CtKey, type Expression, MetaKey } from './nft-expressions.ts';
import {
  chain,
  hasProtocol,
  hasTcpFlags,
  is,
  isDead,
  isLoopback,
  isSynAck,
  KeyType,
  type NftChain,
  type NftSet,
} from './queue-ruleset.ts';
import { icmpErrorTypes } from './reply-key.ts';

export const NF_INET_PRE_ROUTING = 0;
/** After defragmentation and the operator's raw rules, and before conntrack. */
const ARRIVAL_PRIORITY = -250;
/** After conntrack, and before DNAT. */
const ARRIVED_PRIORITY = -199;
/** A reply that has passed without its flow is dropped, and so are the next ones until one is held again. */
const UNREPLIED_MS = 1_000;
const ESTABLISHED_MS = 10_000;
const CtState = { established: 2, untracked: 64 } as const;
const EchoReply = { icmp: 0, icmpv6: 129 } as const;
/** RST and ACK with the sequence number 0. The RST of an open connection has that connection's number. */
const refusesSyn = [...hasTcpFlags(0x14), nft.transportBytes(4, 4), is(nft.hostU32(0))];

const families = [
  {
    family: AF_INET,
    passed: 'passed4',
    tried: 'tried4',
    type: KeyType.ipv4,
    sourceAt: 12,
    bytes: 4,
  },
  {
    family: AF_INET6,
    passed: 'passed6',
    tried: 'tried6',
    type: KeyType.ipv6,
    sourceAt: 8,
    bytes: 16,
  },
] as const;

/** The UDP tuples of which a packet has passed lately, with an established flow or without. They expire before their conntrack entries do. */
export const arrivalSets: readonly NftSet[] = families.flatMap(({ passed, tried, type, bytes }) => {
  const keyType = [type, type, KeyType.port, KeyType.port].reduce((all, it) => (all << 6) | it, 0);
  const tuples = { keyType, keyBytes: 2 * bytes + 8, size: 262_144 };
  return [
    { ...tuples, name: passed, timeoutMs: ESTABLISHED_MS },
    { ...tuples, name: tried, timeoutMs: UNREPLIED_MS },
  ];
});

/**
 * The chains that queue the packets which may be first replies, before conntrack sees them: SYN-ACKs, echo replies, the first UDP
 * packets of each direction, and refusals.
 */
export function arrivalChains(queue: Expression): readonly NftChain[] {
  const hold = nft.goTo('hold_arrival');
  const hasType = (type: number): Expression[] => [nft.transportBytes(0, 1), is(nft.u8(type))];
  const hasState = (state: number): Expression[] => [
    ...[nft.ct(CtKey.state), nft.and(nft.hostU32(state))],
    nft.compare('!=', nft.hostU32(0)),
  ];
  return [
    chain(
      'arrival',
      [NF_INET_PRE_ROUTING, ARRIVAL_PRIORITY],
      [
        [...hasProtocol(Protocol.tcp), ...isSynAck, hold],
        ...families.map((it) => [
          ...udpTupleOf(it),
          nft.isNotIn(it.passed),
          nft.isNotIn(it.tried),
          hold,
        ]),
        [...hasProtocol(Protocol.icmp), ...hasType(EchoReply.icmp), hold],
        [...hasProtocol(Protocol.icmpv6), ...hasType(EchoReply.icmpv6), hold],
        [...hasProtocol(Protocol.tcp), ...refusesSyn, hold],
        ...[...icmpErrorTypes].flatMap(([protocol, types]) =>
          types.map((type) => [...hasProtocol(protocol), ...hasType(type), hold]),
        ),
      ],
    ),
    chain('hold_arrival', null, [
      [nft.meta(MetaKey.inputInterface), isLoopback, nft.accept],
      [...hasState(CtState.untracked), nft.accept],
      [...isDead, nft.accept],
      [queue],
    ]),
    chain(
      'arrived',
      [NF_INET_PRE_ROUTING, ARRIVED_PRIORITY],
      [
        ...families.map((it) => [
          ...hasState(CtState.established),
          ...udpTupleOf(it),
          nft.change('update', it.passed),
          nft.accept,
        ]),
        ...families.map((it) => [...udpTupleOf(it), nft.change('add', it.tried)]),
      ],
    ),
  ];
}

function udpTupleOf({ family, sourceAt, bytes }: (typeof families)[number]): Expression[] {
  const words = bytes / 4;
  return [
    ...[nft.meta(MetaKey.family), is(nft.u8(family)), ...hasProtocol(Protocol.udp)],
    nft.networkBytes(sourceAt, bytes, 0),
    nft.networkBytes(sourceAt + bytes, bytes, words),
    nft.transportBytes(0, 2, 2 * words),
    nft.transportBytes(2, 2, 2 * words + 1),
  ];
}
