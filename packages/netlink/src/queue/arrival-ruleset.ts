import { Protocol } from '../constants.ts';
import { budgetChains, budgetSets } from './arrival-budget.ts';
import { challengeChains, challengeSets, holdRepeatedAck, noteStrayAck } from './challenge-acks.ts';
import * as nft from './nft-expressions.ts';
import { CtKey, Direction, type Expression, MetaKey } from './nft-expressions.ts';
import {
  add,
  destinationPort,
  type Field,
  families,
  has,
  keyOf,
  packetSet,
  remove,
  sourcePort,
  update,
} from './nft-sets.ts';
import {
  chain,
  hasDirection,
  hasProtocol,
  hasTcpFlags,
  is,
  isConfirmed,
  isDead,
  isLoopback,
  isSynAck,
  NF_INET_LOCAL_OUT,
  type NftChain,
  type NftSet,
} from './queue-ruleset.ts';
import { icmpErrorTypes } from './reply-key.ts';

export const NF_INET_PRE_ROUTING = 0;
/** After defragmentation and the operator's raw rules, and before conntrack. */
const ARRIVAL_PRIORITY = -250;
/** After conntrack, and before DNAT. */
const ARRIVED_PRIORITY = -199;
/** After DNAT and the operator's filter rules. */
const OWN_PRIORITY = 200;
/** A reply that has passed without its flow is dropped, and so are the next ones until one is held again. */
const TRIED_MS = 1_000;
/** Shorter than the timeout of a conntrack entry. */
const PASSED_MS = 10_000;
const OWN_SERVICE_MS = 600_000;
const CT_STATE_UNTRACKED = 64;

const isTcp = hasProtocol(Protocol.tcp);
const isUdp = hasProtocol(Protocol.udp);
const isIcmp = (protocol: number, type: number): Expression[] => [
  ...hasProtocol(protocol),
  nft.transportBytes(0, 1),
  is(nft.u8(type)),
];
const isEchoRequest = { 4: isIcmp(Protocol.icmp, 8), 6: isIcmp(Protocol.icmpv6, 128) };
const isEchoReply = { 4: isIcmp(Protocol.icmp, 0), 6: isIcmp(Protocol.icmpv6, 129) };
const isSyn = [...isTcp, ...hasTcpFlags(0x02), ...hasDirection(Direction.original)];
/** RST and ACK with the sequence number 0. The RST of an open connection has that connection's number. */
const refusesSyn = [...hasTcpFlags(0x14), nft.transportBytes(4, 4), is(nft.hostU32(0))];
const isUntracked = [
  ...[nft.ct(CtKey.state), nft.and(nft.hostU32(CT_STATE_UNTRACKED))],
  nft.compare('!=', nft.hostU32(0)),
];

const byFamily = families.map((family) => {
  const { source, destination } = family;
  const tuple = [source, destination, sourcePort, destinationPort];
  return {
    family,
    /** UDP tuples whose flow this kernel has, replied or not. */
    passed: packetSet('passed', PASSED_MS, tuple, family),
    /** UDP tuples of which a packet has passed without a flow. */
    tried: packetSet('tried', TRIED_MS, tuple, family),
    /** The replies that the firewall itself waits for, and the UDP ports on which it answers. */
    ownTcp: packetSet('own_tcp', PASSED_MS, tuple, family),
    ownPings: packetSet('own_pings', TRIED_MS, [source, destination], family),
    ownPorts: packetSet('own_ports', OWN_SERVICE_MS, [destination, destinationPort], family),
  };
});

export const arrivalSets: readonly NftSet[] = [
  ...byFamily.flatMap((it) => [it.passed, it.tried, it.ownTcp, it.ownPings, it.ownPorts]),
  ...budgetSets,
  ...challengeSets,
];

/** The chains that queue the packets which may be first replies, before conntrack sees them. */
export function arrivalChains(queue: Expression): readonly NftChain[] {
  const exempt = [
    [nft.meta(MetaKey.inputInterface), isLoopback, nft.accept],
    [...isUntracked, nft.accept],
  ];
  return [
    chain(
      'arrival',
      [NF_INET_PRE_ROUTING, ARRIVAL_PRIORITY],
      [holdRepeatedAck, ...firstReplies(nft.goTo('hold_arrival'))],
    ),
    chain('hold_arrival', null, [
      ...exempt,
      [...isDead, nft.accept],
      ...byFamily.flatMap(({ family, ownTcp, ownPings, ownPorts }) => [
        [...isTcp, ...has(ownTcp), nft.accept],
        [...isUdp, ...has(ownPorts), nft.accept],
        // One reply for each request: a client behind NAT may ping the same host.
        [...isEchoReply[family.version], ...has(ownPings), ...remove(ownPings), nft.accept],
      ]),
      [nft.goTo('budget')],
    ]),
    chain(
      'arrived',
      [NF_INET_PRE_ROUTING, ARRIVED_PRIORITY],
      [
        ...exempt,
        noteStrayAck,
        ...firstReplies(nft.jump('learn')),
        ...byFamily.flatMap(({ passed, tried }) => [
          [...isUdp, ...isConfirmed, ...update(passed), nft.accept],
          [...isUdp, ...add(tried)],
        ]),
      ],
    ),
    ownTraffic(),
    ...budgetChains(queue),
    ...challengeChains(queue),
  ];
}

/** Rules for SYN-ACKs, refusals, the first UDP packets of each direction, and echo replies. Other TCP packets end the chain. */
function firstReplies(verdict: Expression): Expression[][] {
  return [
    [...isTcp, ...isSynAck, verdict],
    [...isTcp, ...refusesSyn, verdict],
    [...isTcp, nft.accept],
    ...byFamily.flatMap(({ family, passed, tried }) => [
      [...isUdp, ...passed.key, nft.isNotIn(passed.name), nft.isNotIn(tried.name), verdict],
      [...isEchoReply[family.version], verdict],
    ]),
    ...[...icmpErrorTypes].flatMap(([protocol, types]) =>
      types.map((type) => [...isIcmp(protocol, type), verdict]),
    ),
  ];
}

/** Records the firewall's outgoing packets. A local destination does not show that a packet is for the firewall: it may be a NAT address. */
function ownTraffic(): NftChain {
  return chain(
    'own_traffic',
    [NF_INET_LOCAL_OUT, OWN_PRIORITY],
    [
      [nft.meta(MetaKey.outputInterface), isLoopback, nft.accept],
      ...byFamily.flatMap(({ family, passed, ownTcp, ownPings, ownPorts }) => {
        const { source, destination, version } = family;
        const inverse = [destination, source, destinationPort, sourcePort];
        const record = ({ name }: NftSet, fields: readonly Field[]): Expression[] => [
          ...keyOf(fields, family),
          nft.change('update', name),
        ];
        return [
          [...isSyn, ...record(ownTcp, inverse)],
          [...isUdp, ...hasDirection(Direction.original), ...record(passed, inverse)],
          [...isUdp, ...hasDirection(Direction.reply), ...record(ownPorts, [source, sourcePort])],
          [...isEchoRequest[version], ...record(ownPings, [destination, source])],
        ];
      }),
    ],
  );
}
