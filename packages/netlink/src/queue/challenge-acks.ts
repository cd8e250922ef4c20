import { Protocol } from '../constants.ts';
import * as nft from './nft-expressions.ts';
import { CtKey, type Expression, type Rate } from './nft-expressions.ts';
import { add, destinationPort, families, has, packetSet, remove, sourcePort } from './nft-sets.ts';
import { chain, hasProtocol, is, isDead, type NftChain, type NftSet } from './queue-ruleset.ts';
import { TCP_FLAGS_OFFSET } from './reply-key.ts';

// A server that still has an earlier connection of a tuple answers the SYN with a bare ACK, and the client clears that connection with an RST.
// Only conntrack can tell this challenge ACK from any other ACK, and then it is too late to hold it. So the answer to the repeated SYN is held.

/** Longer than the pause before a client repeats its SYN. */
const STRAY_MS = 5_000;
/** Each noted ACK allows one held packet, so this is also their budget. */
const STRAY_RATE: Rate = { perSecond: 200, burst: 200 };
const CT_STATE_INVALID_OR_NEW = 1 | 8;
const TCP_CONTROL_FLAGS = 0x1f;
const TCP_ACK = 0x10;

const isBareAck = [
  ...hasProtocol(Protocol.tcp),
  nft.transportBytes(TCP_FLAGS_OFFSET, 1),
  nft.and(nft.u8(TCP_CONTROL_FLAGS)),
  is(nft.u8(TCP_ACK)),
];
const lacksFlow = [
  nft.ct(CtKey.state),
  nft.and(nft.hostU32(CT_STATE_INVALID_OR_NEW)),
  nft.compare('!=', nft.hostU32(0)),
];
const strays = families.map((it) =>
  packetSet('stray_acks', STRAY_MS, [it.source, it.destination, sourcePort, destinationPort], it),
);

export const challengeSets: readonly NftSet[] = strays;

/** A rule for a chain after conntrack. */
export const noteStrayAck: Expression[] = [...lacksFlow, ...isBareAck, nft.goTo('stray_ack')];

/** A rule for a chain before conntrack. */
export const holdRepeatedAck: Expression[] = [...isBareAck, nft.goTo('hold_ack')];

export function challengeChains(queue: Expression): readonly NftChain[] {
  return [
    chain('stray_ack', null, [[nft.exceeds(STRAY_RATE), nft.accept], ...strays.map(add)]),
    chain(
      'hold_ack',
      null,
      strays.map((set) => [...has(set), ...remove(set), nft.goTo('queue_ack')]),
    ),
    chain('queue_ack', null, [[...isDead, nft.accept], [queue]]),
  ];
}
