import type { Buffer } from 'node:buffer';
import type { NodeId } from '../core/types.ts';
import type { Address } from './address.ts';
import { type DialledRun, type RunId, runIdOf } from './clone-check.ts';
import { Connection } from './connection.ts';
import { type ConnectionFailure, failureOf, isCertificateError, noteBytesMax } from './contacts.ts';
import { helloTo, refusedBySelf, type TransportContext } from './context.ts';
import { PeerRefusedError, ProtocolError } from './errors.ts';
import { encodeFlat } from './flat-codec.ts';
import { FrameType } from './frame.ts';
import {
  decodeHello,
  decodeRefusal,
  encodeHello,
  type Hello,
  judgeHello,
  type LaneName,
  type Refusal,
} from './handshake.ts';

/** The callbacks of a dialled connection. */
export interface OutboundEvents {
  /** The handshake succeeded. */
  onReady(hello: Hello): void;
  /** A frame of the accepting end after the handshake. @throws {ProtocolError} To have the connection closed. */
  onFrame(type: number, body: Buffer): void;
  /** Called once, whichever end has closed the connection. After a refusal by either end, the error is that refusal. */
  onClose(error: Error | null): void;
}

/** Where an outbound connection leads and what for. */
export interface Destination {
  readonly peer: NodeId;
  readonly address: Address;
  readonly lane: LaneName;
  /** False on a spare link. Its failures do not count as lost contact with the peer. */
  readonly isInUse?: () => boolean;
  /** Longest frame after the handshake. */
  readonly frameBytesMax: number;
}

/** A connection that this member dials. It makes the handshake and checks the peer's identity, and then passes frames to its owner. */
export class Outbound implements DialledRun {
  runId: RunId = null;
  /**
   * The refusal that the peer's last note has caused, or null. The connection stays open, so the refusal lasts until that
   * process exits.
   */
  refusal: Refusal | null = null;
  readonly #context: TransportContext;
  readonly #destination: Destination;
  readonly #events: OutboundEvents;
  readonly #connection: Connection;
  readonly #timer: NodeJS.Timeout;
  #isReady = false;
  #isClosed = false;
  /** The peer's highest feature level is below this member's. */
  #hasLowerLevel = false;
  /** Why this end gave the connection up. */
  #timeout: ConnectionFailure | null = null;
  /** The callers of `answers`: at most one for each inbound handshake in an idle timeout. */
  readonly #awaitingPong: ((isAnswered: boolean) => void)[] = [];

  constructor(context: TransportContext, destination: Destination, events: OutboundEvents) {
    this.#context = context;
    this.#destination = destination;
    this.#events = events;
    const { peer, address, lane } = destination;
    const socket = context.credentials.dial(address, peer, () => {
      this.#connection.writeFrame(FrameType.pong, context.runId);
      this.#connection.writeFrame(FrameType.hello, encodeHello(helloTo(context, peer, lane)));
    });
    this.#connection = new Connection(
      socket,
      {
        onFrame: (type, body) => this.#onFrame(type, body),
        onPong: (body) => this.#onPong(body),
        onClose: (error) => this.#onClose(error),
      },
      context.metrics,
    );
    this.#timer = setTimeout(
      () => this.#giveUp(socket.connecting ? 'timeout' : 'silent'),
      context.limits.connectTimeoutMs,
    );
  }

  /** The handshake has succeeded, and the connection has not timed out since. */
  get isReady(): boolean {
    return this.#isReady;
  }

  /** Bytes that are queued for sending. */
  get waitingBytes(): number {
    return this.#connection.waitingBytes;
  }

  write(parts: readonly Uint8Array[], bytes: number, isUrgent = false): void {
    this.#connection.write(parts, bytes, isUrgent);
  }

  writeFrame(type: FrameType, body?: Uint8Array): void {
    this.#connection.writeFrame(type, body);
  }

  /**
   * Pings the peer, or gives the connection up when it has been silent for too long.
   *
   * @param hasSent Messages were sent since the last check. While the peer acknowledges them, no ping is needed.
   */
  checkAlive(hasSent = false): void {
    if (!this.#isReady) return;
    const isPingDue = !hasSent || this.#connection.isSilent;
    if (this.#connection.checkSilence()) this.#giveUp('silent');
    else if (isPingDue) this.#connection.writeFrame(FrameType.ping);
  }

  answers(): Promise<boolean> {
    this.writeFrame(FrameType.ping);
    return new Promise((resolve) => this.#awaitingPong.push(resolve));
  }

  destroy(error?: Error): void {
    this.#connection.destroy(error);
  }

  get #isContact(): boolean {
    const { lane, isInUse } = this.#destination;
    return lane === 'control' && (isInUse?.() ?? true);
  }

  #giveUp(reason: 'timeout' | 'silent'): void {
    const message = reason === 'timeout' ? 'the connection timed out' : 'the peer did not answer';
    this.#timeout = { reason, code: '', message };
    this.destroy();
  }

  #onPong(body: Buffer): void {
    const { peer } = this.#destination;
    if (!this.#isReady) {
      this.runId ??= runIdOf(body);
      return;
    }
    this.#settlePings(true);
    const isNote =
      body.length > 0 && body.length <= noteBytesMax && !this.#context.gate.isStranger(peer);
    if (isNote && this.#hasLowerLevel) this.#judgeNote(body);
    if (!this.#isContact) return;
    this.#context.contacts.onAnswer(peer);
    if (isNote && this.refusal === null) this.#context.onNote(peer, body);
  }

  #settlePings(isAnswered: boolean): void {
    while (this.#awaitingPong.length > 0) this.#awaitingPong.pop()!(isAnswered);
  }

  #judgeNote(note: Buffer): void {
    const detail = this.#context.refusalOfNote(this.#destination.peer, note);
    if (detail === (this.refusal?.detail ?? null)) return;
    this.refusal = detail === null ? null : { reason: 'feature-level', detail };
    this.#context.onPeersChanged();
  }

  #onFrame(type: number, body: Buffer): void {
    if (this.#isReady) this.#events.onFrame(type, body);
    else if (type === FrameType.welcome) {
      this.#admit(decodeHello(body)).catch((error: Error) => {
        this.#context.onError(error);
        this.destroy(error);
      });
    } else if (type === FrameType.joinedAt) {
      this.writeFrame(type, encodeFlat([this.#context.gate.policy?.ownJoinedAt ?? 0]));
    } else if (type === FrameType.refusal) {
      const { reason, detail } = decodeRefusal(body);
      this.#refuse(new PeerRefusedError(this.#destination.peer, 'peer', reason, detail));
    } else throw new ProtocolError(`frame type ${type} instead of a welcome`);
  }

  async #admit(hello: Hello): Promise<void> {
    const { identity, registry, metrics, refusals, contacts } = this.#context;
    const { peer, frameBytesMax } = this.#destination;
    const wrongPeer: Refusal | null =
      hello.from === peer
        ? null
        : { reason: 'wrong-peer', detail: `${hello.from} answers for ${peer}` };
    const refusal =
      wrongPeer ?? judgeHello(identity, hello) ?? (await registry.check(peer, hello.incarnation));
    if (this.#isClosed) return;
    if (refusal !== null) {
      this.#refuse(refusedBySelf(peer, refusal));
      return;
    }
    clearTimeout(this.#timer);
    this.#connection.open(frameBytesMax);
    this.#isReady = true;
    this.#hasLowerLevel = hello.featureLevels.max < identity.featureLevels.max;
    // The pong carries the peer's note. Asking now refuses a release that is too old at once, and not at the next periodic ping.
    if (this.#hasLowerLevel && this.#destination.lane === 'control')
      this.writeFrame(FrameType.ping);
    metrics.connectionsTotal.inc();
    refusals.clear('dialled', peer);
    if (this.#isContact) contacts.onConnected(peer);
    this.#events.onReady(hello);
  }

  #refuse(refusal: PeerRefusedError): void {
    this.#context.metrics.refusalsTotal.inc();
    this.#context.refusals.add('dialled', refusal);
    this.destroy(refusal);
  }

  #onClose(error: Error | null): void {
    this.#isClosed = true;
    this.#isReady = false;
    this.#settlePings(false);
    clearTimeout(this.#timer);
    const { peer } = this.#destination;
    if (this.#isContact) this.#context.contacts.onFailure(peer, this.#timeout ?? failureOf(error));
    if (error === null || !isCertificateError(error)) {
      this.#events.onClose(error);
      return;
    }
    const refusal = { reason: 'certificate', detail: error.message } as const;
    const refused = refusedBySelf(peer, refusal);
    this.#context.refusals.add('dialled', refused);
    this.#events.onClose(refused);
  }
}
