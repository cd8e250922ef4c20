import type { Buffer } from 'node:buffer';
import type { Index, NodeId } from '../core/types.ts';
import { backupAddressesMax, isMemberAddress } from './address.ts';
import { ProtocolError, type RefusalReason, refusalReasons } from './errors.ts';
import { decodeFlat, encodeFlat } from './flat-codec.ts';
import type { FeatureLevels } from './options.ts';

/**
 * What a connection carries. A member dials two connections for messages to each peer and sends only on those that it
 * dialled, so that a vote or a heartbeat never waits behind megabytes of entries in the same socket.
 */
export type MessageLane = 'control' | 'bulk';

/** `snapshot` is dialled for one snapshot and closed after it. */
export type LaneName = MessageLane | 'snapshot';

/** The first message in each direction of a connection. */
export interface Hello {
  /** A `LaneName`, or one of a later version. */
  readonly lane: string;
  readonly clusterId: string;
  /** The sender's cluster generation, which an offline recovery changes. Null if its log is empty: it then accepts any generation. */
  readonly clusterGeneration: number | null;
  readonly from: NodeId;
  /** The member that the sender expects at the other end. */
  readonly to: NodeId;
  /** The identity of the sender's data directory, 32 hex digits. It changes when that directory is wiped. */
  readonly incarnation: string;
  readonly featureLevels: FeatureLevels;
  readonly optionsDigest: string;
  /** Where the sender listens, `host:port`. */
  readonly address: string;
}

/** The fields that are the same in all hellos of a member. */
export type Identity = Omit<Hello, 'lane' | 'to'>;

/** Why a hello is not accepted. */
export interface Refusal {
  readonly reason: RefusalReason;
  readonly detail: string;
}

/** Longest frame before the handshake is over. */
export const handshakeBytesMax = 4096;

const magic = 'raft-ts';
const textBytesMax = 255;

export function encodeHello(hello: Hello): Buffer {
  return encodeFlat([
    magic,
    hello.lane,
    hello.clusterId,
    hello.clusterGeneration,
    hello.from,
    hello.to,
    hello.incarnation,
    hello.featureLevels.min,
    hello.featureLevels.max,
    hello.optionsDigest,
    hello.address,
  ]);
}

/** @throws {ProtocolError} If it is no hello. */
export function decodeHello(body: Buffer): Hello {
  const values = decodeFlat(body);
  const [found, lane, clusterId, clusterGeneration, from, to, incarnation, min, max] = values;
  const [optionsDigest, address] = values.slice(9);
  const isHello =
    values.length === 11 &&
    found === magic &&
    [lane, clusterId, from, to, incarnation, optionsDigest, address].every(isText) &&
    (clusterGeneration === null || Number.isSafeInteger(clusterGeneration)) &&
    [min, max].every((value) => Number.isSafeInteger(value)) &&
    from !== '' &&
    /^[0-9a-f]{32}$/.test(incarnation as string);
  if (!isHello) throw new ProtocolError('no hello');
  return {
    lane: lane as string,
    clusterId: clusterId as string,
    clusterGeneration: clusterGeneration as number | null,
    from: from as string,
    to: to as string,
    incarnation: incarnation as string,
    featureLevels: { min: min as number, max: max as number },
    optionsDigest: optionsDigest as string,
    address: address as string,
  };
}

function isText(value: unknown): boolean {
  return typeof value === 'string' && value.length <= textBytesMax;
}

export function encodeRefusal({ reason, detail }: Refusal): Buffer {
  return encodeFlat([reason, detail.slice(0, 1000)]);
}

/** @throws {ProtocolError} If it is no refusal. */
export function decodeRefusal(body: Buffer): Refusal {
  const [reason, detail] = decodeFlat(body);
  const known = refusalReasons.find((one) => one === reason);
  if (known === undefined || typeof detail !== 'string') throw new ProtocolError('no refusal');
  return { reason: known, detail };
}

/** @throws {ProtocolError} If it is no index. */
export function decodeJoinedAt(body: Buffer): Index {
  const [index] = decodeFlat(body);
  if (typeof index === 'number' && Number.isSafeInteger(index)) return index;
  throw new ProtocolError('no index');
}

/** @throws {ProtocolError} If it is no short list of addresses. */
export function decodeAddresses(body: Buffer): readonly string[] {
  const values = decodeFlat(body) as string[];
  if (
    values.length <= backupAddressesMax &&
    values.every((it) => isText(it) && isMemberAddress(it))
  )
    return values;
  throw new ProtocolError('no addresses');
}

/** Whether members of these generations may connect. Null, for an empty log, matches every generation. */
export function isSameGeneration(own: number | null, its: number | null): boolean {
  return own === null || its === null || own === its;
}

/** Checks a peer's hello against this member's identity, and returns null if they fit. `PeerRegistry` checks the incarnation. */
export function judgeHello(own: Identity, hello: Hello): Refusal | null {
  const differs = (reason: RefusalReason, what: string, mine: unknown, its: unknown): Refusal => ({
    reason,
    detail: `${hello.from} has ${what} ${String(its)}, but ${own.from} has ${String(mine)}`,
  });
  if (hello.clusterId !== own.clusterId) {
    return differs('cluster-id', 'cluster name', own.clusterId, hello.clusterId);
  }
  if (!isSameGeneration(own.clusterGeneration, hello.clusterGeneration)) {
    const { clusterGeneration: its } = hello;
    return differs('cluster-generation', 'cluster generation', own.clusterGeneration, its);
  }
  if (hello.from === own.from) {
    return { reason: 'own-id', detail: `both nodes have the id ${own.from}` };
  }
  if (hello.to !== own.from) {
    return {
      reason: 'wrong-peer',
      detail: `${hello.from} dialled ${hello.to}, but reached ${own.from}`,
    };
  }
  const levels = hello.featureLevels;
  if (levels.min > own.featureLevels.max || levels.max < own.featureLevels.min) {
    const text = ({ min, max }: FeatureLevels): string => `${min} to ${max}`;
    return differs('feature-level', 'feature levels', text(own.featureLevels), text(levels));
  }
  if (hello.optionsDigest !== own.optionsDigest) {
    return differs('options', 'options digest', own.optionsDigest, hello.optionsDigest);
  }
  return judgeLane(own, hello);
}

function judgeLane(own: Identity, { lane, from }: Hello): Refusal | null {
  switch (lane) {
    case 'control':
    case 'bulk':
    case 'snapshot':
      return null;
    default:
      return {
        reason: 'protocol',
        detail: `${own.from} does not know the lane ${lane} of ${from}`,
      };
  }
}
