import type { NodeId } from '../core/types.ts';
import type { RunId } from './clone-check.ts';
import type { Contacts } from './contacts.ts';
import type { Credentials } from './credentials.ts';
import { PeerRefusedError } from './errors.ts';
import type { Gate } from './gate.ts';
import type { Hello, Identity, Refusal } from './handshake.ts';
import type { TransportMetrics } from './metrics.ts';
import type { TransportLimits } from './options.ts';
import type { PeerRegistry } from './peer-registry.ts';
import type { RefusalLog } from './refusal-log.ts';
import type { TokenBucket } from './token-bucket.ts';

/** What all connections of a transport share. */
export interface TransportContext {
  /** This member's current identity. Read it each time, because the cluster generation may become known later. */
  readonly identity: Identity;
  /** This transport's `RunId`. It travels in a pong before the hello or the welcome, where releases without it ignore it. */
  readonly runId: Uint8Array;
  readonly limits: TransportLimits;
  /** The local interface that reaches this peer's link-local address; null: the zone in that address. */
  readonly zoneOf: (peer: string) => string | null;
  readonly ownBackups: () => readonly string[];
  readonly credentials: Credentials;
  readonly registry: PeerRegistry;
  readonly gate: Gate;
  readonly refusals: RefusalLog;
  readonly contacts: Contacts;
  /** See `TcpTransportDependencies`. */
  readonly note: () => Uint8Array | undefined;
  readonly onNote: (peer: NodeId, note: Uint8Array) => void;
  readonly refusalOfNote: (peer: NodeId, note: Uint8Array) => string | null;
  /** The refusal that the peer's last note has caused (see `refusalOfNote`), or null. */
  readonly refusalOf: (peer: NodeId) => Refusal | null;
  /** See `CloneCheck`. */
  readonly isClone: (peer: NodeId, runId: RunId) => Promise<boolean>;
  /** Called when a connection to a peer opens or is lost, another link comes into use, or a peer is refused for its note. */
  readonly onPeersChanged: () => void;
  readonly metrics: TransportMetrics;
  /** Limits the rate of all snapshots that are being sent. */
  readonly snapshotBucket: TokenBucket;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Called if the file of known peers cannot be written. A new peer's data directory could then not be remembered. */
  readonly onError: (error: Error) => void;
}

/** This member's hello to a peer. */
export function helloTo(context: TransportContext, to: NodeId, lane: string): Hello {
  return { ...context.identity, to, lane };
}

/** A refusal by this member, as an error. */
export function refusedBySelf(peer: NodeId, { reason, detail }: Refusal): PeerRefusedError {
  return new PeerRefusedError(peer, 'self', reason, detail);
}

/** The delay before the next attempt. It doubles with each failure, and is then reduced at random by up to a half. */
export function redialDelayMs({ limits, random }: TransportContext, failures: number): number {
  const delayMs = Math.min(limits.reconnectMsMax, limits.reconnectMsMin * 2 ** failures);
  return delayMs * (0.5 + random() / 2);
}
