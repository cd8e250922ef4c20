import type { NodeId } from '../core/types.ts';
import { PeerRefusedError, type RefusalReason } from './errors.ts';

/** Why a connection to a peer failed or ended. */
export interface ConnectionFailure {
  /** `timeout`: the TCP handshake got no answer. `silent`: the connection was open, and nothing arrived on it. */
  readonly reason: RefusalReason | 'timeout' | 'silent' | 'closed' | 'network';
  /** The code of the system or of TLS, such as `ECONNREFUSED` or `CERT_HAS_EXPIRED`; empty if there is none. */
  readonly code: string;
  readonly message: string;
}

/** The connections with one peer, for diagnosis. */
export interface PeerContact {
  /** Why the last dialled connection failed. Null while it is connected, and before the first attempt has ended. */
  readonly failure: ConnectionFailure | null;
  /** Milliseconds since the peer last answered on a connection that this member dialled; null if it never has. */
  readonly silentMs: number | null;
  /** The host from which the peer keeps a working connection to this member; null if it has none. */
  readonly inboundHost: string | null;
  /** This member has been connected to the peer for a while, but the peer has no connection to this member. */
  readonly isOutboundOnly: boolean;
  /** The peer has connected since `failure`, as after its restart. The next attempt may succeed. */
  readonly hasReturned?: boolean;
}

/**
 * The longest note, which is the application's data in a pong. It must fit the handshake's frame limit, because it may arrive
 * before the dialling end has raised that limit.
 */
export const noteBytesMax = 4000;

interface Dialled {
  failure: ConnectionFailure | null;
  failedAtMs?: number;
  connectedAtMs: number | null;
  answeredAtMs: number | null;
}

/** The outcome of the connections that this member dials, by peer. */
export class Contacts {
  readonly #peers = new Map<NodeId, Dialled>();
  readonly #idleTimeoutMs: number;
  readonly #nowMs: () => number;

  constructor(idleTimeoutMs: number, nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
    this.#idleTimeoutMs = idleTimeoutMs;
  }

  onConnected(peer: NodeId): void {
    const nowMs = this.#nowMs();
    this.#peers.set(peer, { failure: null, connectedAtMs: nowMs, answeredAtMs: nowMs });
  }

  onAnswer(peer: NodeId): void {
    const known = this.#peers.get(peer);
    if (known !== undefined) known.answeredAtMs = this.#nowMs();
  }

  onFailure(peer: NodeId, failure: ConnectionFailure): void {
    const { answeredAtMs = null, connectedAtMs = null } = this.#peers.get(peer) ?? {};
    // A peer that receives nothing gives up too, and its FIN can arrive before this end's timeout.
    const wasSilent =
      connectedAtMs !== null && this.#nowMs() - answeredAtMs! > this.#idleTimeoutMs / 2;
    const reason = wasSilent && failure.reason === 'closed' ? 'silent' : failure.reason;
    this.#peers.set(peer, {
      failure: { ...failure, reason },
      failedAtMs: this.#nowMs(),
      connectedAtMs: null,
      answeredAtMs,
    });
  }

  keepOnly(isPeer: (peer: NodeId) => boolean): void {
    for (const peer of this.#peers.keys()) if (!isPeer(peer)) this.#peers.delete(peer);
  }

  /** @param inbound The peer's connection to this member, if there is one. */
  of(
    peer: NodeId,
    inbound:
      | { readonly remoteHost: string; readonly isLively: boolean; readonly acceptedAtMs: number }
      | undefined,
  ): PeerContact {
    const {
      failure = null,
      failedAtMs = Number.POSITIVE_INFINITY,
      connectedAtMs = null,
      answeredAtMs = null,
    } = this.#peers.get(peer) ?? {};
    const nowMs = this.#nowMs();
    const silentMs = answeredAtMs === null ? null : Math.round(nowMs - answeredAtMs);
    // When a link fails in both directions, the two connections time out one after the other.
    const settledMs = this.#idleTimeoutMs / 2;
    const isSettled = connectedAtMs !== null && nowMs - connectedAtMs > settledMs;
    return {
      failure,
      silentMs,
      inboundHost: inbound?.isLively ? inbound.remoteHost.replace(/^::ffff:(?=\d+\.)/, '') : null,
      isOutboundOnly: inbound === undefined && isSettled && silentMs! < settledMs,
      hasReturned: inbound !== undefined && inbound.acceptedAtMs > failedAtMs,
    };
  }
}

/** @param error null: the other end has closed the connection. */
export function failureOf(error: Error | null): ConnectionFailure {
  if (error === null) return { reason: 'closed', code: '', message: 'the connection was closed' };
  const { code = '', message } = error as NodeJS.ErrnoException;
  if (error instanceof PeerRefusedError) return { reason: error.reason, code: '', message };
  if (isCertificateError(error)) return { reason: 'certificate', code, message };
  return {
    reason: code === 'ECONNRESET' || code === 'EPIPE' ? 'closed' : 'network',
    code,
    message,
  };
}

/** Errors of TLS that name a certificate rather than the network. */
export function isCertificateError(error: Error): boolean {
  const code = (error as NodeJS.ErrnoException).code ?? '';
  return /CERT|^ERR_SSL|^ERR_TLS|SELF_SIGNED|UNABLE_TO/.test(code);
}
