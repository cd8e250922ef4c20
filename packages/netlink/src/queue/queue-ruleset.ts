import { ConntrackStatus, Protocol } from '../constants.ts';
import * as nft from './nft-expressions.ts';
import { CtKey, Direction, type Expression, MetaKey } from './nft-expressions.ts';
import { TCP_FLAGS_OFFSET } from './reply-key.ts';

/** Some flows, and whether their first replies are queued. The first selector that matches decides; without one nothing is queued. */
export interface QueueSelector {
  /** null: every protocol. */
  readonly protocol: number | null;
  /** The server's port, before or after DNAT. It needs a protocol. null: every port. */
  readonly ports: { readonly first: number; readonly last: number } | null;
  readonly isQueued: boolean;
}

/** Data types of nft(8). */
export const KeyType = {
  flowId: 4,
  ipv4: 7,
  ipv6: 8,
  protocol: 12,
  port: 13,
  mark: 19,
  interfaceName: 41,
} as const;

export interface NftSet {
  readonly name: string;
  readonly keyType: number;
  readonly keyBytes: number;
  readonly size: number;
  readonly timeoutMs: number;
}

export interface NftChain {
  readonly name: string;
  /** Hook number and priority of a base chain. */
  readonly hook: readonly [number, number] | null;
  readonly rules: readonly (readonly Expression[])[];
}

/** Has one element while heartbeats arrive. It expires before TCP's first retransmission, which comes after a second. */
export const aliveSet: NftSet = {
  name: 'alive',
  keyType: KeyType.mark,
  keyBytes: 4,
  size: 16,
  timeoutMs: 800,
};
/** Selected flows, other than TCP, of which no reply has passed yet. */
const unrepliedSet: NftSet = {
  name: 'unreplied',
  keyType: KeyType.flowId,
  keyBytes: 4,
  size: 262_144,
  timeoutMs: 30_000,
};

export function queueSets(selectors: readonly QueueSelector[]): readonly NftSet[] {
  return selectors.length === 0 ? [aliveSet] : [aliveSet, unrepliedSet];
}

/** More selectors than this queue every flow: a packet would pass them one by one. */
export const SELECTORS_MAX = 200;
export const NF_INET_LOCAL_OUT = 3;
const NF_INET_POST_ROUTING = 4;
/** After source NAT, where a reply has the inverse of its flow's original tuple. */
const HOLD_PRIORITY = 200;
/** Before connection tracking and the operator's rules. */
const HEARTBEAT_PRIORITY = -500;
const CT_STATE_ESTABLISHED = 2;

const zero = nft.hostU32(0);
export const is = (value: Uint8Array): Expression => nft.compare('==', value);
/** Compares an interface index. */
export const isLoopback = is(nft.hostU32(1));
export const hasProtocol = (protocol: number): Expression[] => [
  nft.meta(MetaKey.protocol),
  is(nft.u8(protocol)),
];
export const hasDirection = (direction: number): Expression[] => [
  nft.ct(CtKey.direction),
  is(nft.u8(direction)),
];
const isTcp = hasProtocol(Protocol.tcp);
export const hasTcpFlags = (flags: number): Expression[] => [
  ...[nft.transportBytes(TCP_FLAGS_OFFSET, 1), nft.and(nft.u8(flags))],
  is(nft.u8(flags)),
];
export const isSynAck = hasTcpFlags(0x12);
const isUnreplied = [
  ...[nft.ct(CtKey.status), nft.and(nft.hostU32(ConntrackStatus.seenReply))],
  is(zero),
];
/** The packet's flow was in the table before the packet came. */
export const isConfirmed = [
  nft.ct(CtKey.status),
  nft.and(nft.hostU32(ConntrackStatus.confirmed)),
  nft.compare('!=', zero),
];
/** An ICMP error is related, and not established. */
const isReply = [
  ...[nft.ct(CtKey.state), nft.and(nft.hostU32(CT_STATE_ESTABLISHED)), nft.compare('!=', zero)],
  ...hasDirection(Direction.reply),
];
const isRouted = [nft.meta(MetaKey.inputInterface), nft.compare('!=', zero)];
/** In postrouting, a bridged packet has no input interface. Unlike the firewall's own packets, it already has a source MAC address. */
const isBridged = [nft.linkBytes(6, 6), nft.compare('!=', new Uint8Array(6))];
const flowId = nft.ct(CtKey.id);
/** Always 0. nft prints a constant key in a form that it cannot read back. */
const aliveKey = [nft.meta(MetaKey.mark), nft.and(zero)];
/** No heartbeat has come. */
export const isDead = [...aliveKey, nft.isNotIn(aliveSet.name)];

/**
 * The chains that queue the first replies of forwarded flows. They use no mark and no label. A flow's replies are queued until one has
 * passed, so none overtakes the first.
 *
 * @param heartbeatPort A UDP datagram from and to this port renews `aliveSet`.
 */
export function queueChains(
  selectors: readonly QueueSelector[],
  heartbeatPort: number,
  queue: Expression,
): readonly NftChain[] {
  const port = nft.networkU16(heartbeatPort);
  const isHeartbeat = [
    ...[nft.meta(MetaKey.outputInterface), isLoopback, ...hasProtocol(Protocol.udp)],
    ...[nft.transportBytes(0, 4), is(Uint8Array.of(...port, ...port))],
  ];
  const renew = [...aliveKey, nft.change('update', aliveSet.name)];
  const select = nft.goTo('select');
  const isNotTcp = [nft.meta(MetaKey.protocol), nft.compare('!=', nft.u8(Protocol.tcp))];
  const heartbeat = chain(
    'heartbeat',
    [NF_INET_LOCAL_OUT, HEARTBEAT_PRIORITY],
    [[...isHeartbeat, ...renew, nft.drop]],
  );
  if (selectors.length === 0) return [heartbeat];
  return [
    heartbeat,
    chain(
      'first_reply',
      [NF_INET_POST_ROUTING, HOLD_PRIORITY],
      [isRouted, isBridged].map((it) => [...it, nft.goTo('forwarded')]),
    ),
    chain('forwarded', null, [
      [...isTcp, ...isSynAck, ...isReply, select],
      [...isTcp, nft.accept],
      [...isUnreplied, select],
      [...isReply, flowId, nft.isIn(unrepliedSet.name), select],
    ]),
    chain(
      'select',
      null,
      selectors.length > SELECTORS_MAX ? [[nft.goTo('hold')]] : selectors.flatMap(rulesOf),
    ),
    chain('hold', null, [
      [...isDead, nft.accept],
      [...hasDirection(Direction.original), flowId, nft.change('update', unrepliedSet.name)],
      [...isReply, queue],
    ]),
    chain(
      'released',
      [NF_INET_POST_ROUTING, HOLD_PRIORITY + 1],
      [[...isNotTcp, ...isReply, flowId, nft.change('delete', unrepliedSet.name)]],
    ),
  ];
}

export function chain(name: string, hook: NftChain['hook'], rules: NftChain['rules']): NftChain {
  return { name, hook, rules };
}

function rulesOf({ protocol, ports, isQueued }: QueueSelector): Expression[][] {
  const verdict = isQueued ? nft.goTo('hold') : nft.accept;
  if (protocol === null) return [[verdict]];
  if (ports === null) return [[...hasProtocol(protocol), verdict]];
  const [first, last] = [nft.networkU16(ports.first), nft.networkU16(ports.last)];
  const isInRange =
    ports.first === ports.last ? [is(first)] : [nft.compare('>=', first), nft.compare('<=', last)];
  return [
    nft.ct(CtKey.destinationPort, Direction.original),
    nft.ct(CtKey.sourcePort, Direction.reply),
  ].map((serverPort) => [...hasProtocol(protocol), serverPort, ...isInRange, verdict]);
}
