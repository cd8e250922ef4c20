import { Protocol } from '../constants.ts';
import * as nft from './nft-expressions.ts';
import { Direction, type Expression, type Rate } from './nft-expressions.ts';
import {
  add,
  destinationPort,
  families,
  has,
  inputName,
  type PacketSet,
  packetSet,
  protocol,
  sourcePort,
  update,
} from './nft-sets.ts';
import {
  chain,
  hasDirection,
  hasProtocol,
  hasTcpFlags,
  isConfirmed,
  type NftChain,
  type NftSet,
} from './queue-ruleset.ts';

const KNOWN_MS = 600_000;
const SUSPENDED_MS = 1_000;
/** An idle bucket is forgotten after this time. */
const BUCKET_MS = 2_000;
/** Packets of known senders that turn out to have no flow. */
const MISS_RATE: Rate = { perSecond: 500, burst: 500 };
/** Packets of unknown senders with one port or address. The burst lasts until a busy server's first reply is released. */
const TO_PORT_RATE: Rate = { perSecond: 200, burst: 1_000 };
const FROM_HOST_RATE: Rate = { perSecond: 250, burst: 1_250 };
const FROM_PORT_RATE: Rate = { perSecond: 300, burst: 1_500 };
/** All packets of unknown senders, for each interface and protocol. */
const TOTAL_RATE: Rate = { perSecond: 1_000, burst: 3_000 };
const TCP_RST = 0x04;

const service = [inputName, protocol, sourcePort];
/** The senders of real replies. Services cover a client that asks ever new servers, such as a resolver. The first match decides. */
const senders = [
  ...families.map((family) => ({
    name: 'servers',
    fields: [family.source, protocol, sourcePort],
    family,
  })),
  { name: 'services', fields: service, family: undefined },
].map(({ name, fields, family }) => ({
  known: packetSet(name, KNOWN_MS, fields, family),
  suspended: packetSet(`suspended_${name}`, SUSPENDED_MS, fields, family),
}));

/**
 * A packet that exceeds one share does not count against the next ones. The destination port is first: UDP requests have it in common,
 * and must not use up the budget of replies. Each share is larger than the one before it. Otherwise the part of a flood that one share
 * admits would use up the next one too.
 */
const shares: readonly { set: PacketSet; rate: Rate }[] = [
  {
    set: packetSet('to_port', BUCKET_MS, [inputName, protocol, destinationPort]),
    rate: TO_PORT_RATE,
  },
  ...families.map((it) => ({
    set: packetSet('from_host', BUCKET_MS, [it.source, protocol], it),
    rate: FROM_HOST_RATE,
  })),
  { set: packetSet('from_port', BUCKET_MS, service), rate: FROM_PORT_RATE },
];
const total = packetSet('from_interface', BUCKET_MS, [inputName, protocol]);

export const budgetSets: readonly NftSet[] = [
  ...senders.flatMap(({ known, suspended }) => [known, suspended]),
  ...shares.map(({ set }) => set),
  total,
];

/**
 * Only conntrack can tell a first reply from a flood, and only after the packet is released. So the chain `learn` records who sends real
 * replies, and the chain `budget` queues their packets at any rate. Other packets pass unheld beyond a small rate.
 */
export function budgetChains(queue: Expression): readonly NftChain[] {
  const unknown = nft.goTo('unknown_sender');
  return [
    chain('budget', null, [
      ...senders.flatMap(({ known, suspended }) => [
        [...has(suspended), unknown],
        [...has(known), queue],
      ]),
      [unknown],
    ]),
    chain('unknown_sender', null, [
      ...shares.map(({ set, rate }) => [...set.key, nft.exceedsIn(set.name, rate), nft.accept]),
      [...total.key, nft.exceedsIn(total.name, TOTAL_RATE), nft.accept],
      [queue],
    ]),
    chain('learn', null, [
      [...isConfirmed, nft.goTo('has_flow')],
      ...senders.flatMap(({ known, suspended }) => [
        // Real replies miss their flows during a suspension. They must not prolong it.
        [...has(suspended), nft.leave],
        [...has(known), nft.exceeds(MISS_RATE), ...add(suspended)],
        [...has(known), nft.leave],
      ]),
    ]),
    chain('has_flow', null, [
      // A port scan would make every port known.
      [...hasProtocol(Protocol.tcp), ...hasTcpFlags(TCP_RST), nft.leave],
      ...senders.map(({ known }) => [...hasDirection(Direction.reply), ...update(known)]),
    ]),
  ];
}
