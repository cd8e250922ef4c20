import type { Buffer } from 'node:buffer';
import type { Socket } from 'node:net';
import type { Message } from '../core/message.ts';
import type { Index, NodeId } from '../core/types.ts';
import type { SnapshotOffered } from '../ports.ts';
import { type RunId, runIdOf } from './clone-check.ts';
import { Connection } from './connection.ts';
import { helloTo, refusedBySelf, type TransportContext } from './context.ts';
import { PeerRefusedError, ProtocolError, ProtocolVersionError } from './errors.ts';
import { FrameType } from './frame.ts';
import {
  decodeAddresses,
  decodeHello,
  decodeJoinedAt,
  encodeHello,
  encodeRefusal,
  type Hello,
  judgeHello,
  type Refusal,
} from './handshake.ts';
import { plainHost } from './member-port.ts';
import { decodeMessage } from './message-codec.ts';
import { type SnapshotRefusal, snapshotFrameBytesMax } from './snapshot-codec.ts';
import { SnapshotReceiver } from './snapshot-receiver.ts';

/** The callbacks of an accepted connection. */
export interface InboundEvents {
  /** The handshake succeeded. */
  onAccepted(inbound: Inbound): void;
  onStrangerRefused(peer: NodeId, host: string): void;
  onMessage(message: Message): void;
  onBackups(peer: NodeId, addresses: readonly string[]): void;
  /** Whether a snapshot can be taken now. */
  judgeOffer(inbound: Inbound): SnapshotRefusal | null;
  readonly onSnapshot: SnapshotOffered;
  onClose(inbound: Inbound): void;
}

type Stage = 'waiting' | 'judging' | 'asking' | 'ready' | 'refused';

/** A connection that a peer has dialled. After the handshake, only the peer sends messages or a snapshot on it. */
export class Inbound {
  readonly acceptedAtMs: number = performance.now();
  readonly #context: TransportContext;
  readonly #events: InboundEvents;
  readonly #socket: Socket;
  readonly #connection: Connection;
  readonly #timer: NodeJS.Timeout;
  readonly remoteHost: string;
  /** The address of this member that the peer has dialled. */
  readonly link: string;
  runId: RunId = null;
  #stage: Stage = 'waiting';
  #hello: Hello | null = null;
  /** The log index at which the peer reports that it was added. Only a peer that is not in this member's configuration is asked. */
  #joinedAt: Index = 0;
  /** On the snapshot lane, after the handshake. */
  #receiver: SnapshotReceiver | null = null;

  constructor(context: TransportContext, socket: Socket, events: InboundEvents) {
    this.#context = context;
    this.#events = events;
    this.#socket = socket;
    this.remoteHost = socket.remoteAddress ?? '';
    this.link = `${socket.localAddress} ${socket.localPort}`;
    this.#connection = new Connection(
      socket,
      {
        onFrame: (type, body) => this.#onFrame(type, body),
        onPong: (body) => {
          if (this.#stage === 'waiting') this.runId = runIdOf(body);
        },
        pongBody: () => (this.#carriesNotes ? context.note() : undefined),
        onClose: (error) => {
          if (this.#stage === 'waiting') this.#noteVersion(error);
          clearTimeout(this.#timer);
          this.#receiver?.close();
          events.onClose(this);
        },
      },
      context.metrics,
    );
    this.#timer = setTimeout(() => this.destroy(), context.limits.connectTimeoutMs);
  }

  /** The peer's hello. Null before the handshake has succeeded. */
  get hello(): Hello | null {
    return this.#stage === 'ready' ? this.#hello : null;
  }

  /** Null before the handshake succeeded. */
  get peer(): NodeId | null {
    return this.hello?.from ?? null;
  }

  get lane(): string | null {
    return this.#hello?.lane ?? null;
  }

  get isReceivingSnapshot(): boolean {
    return this.#receiver?.isActive ?? false;
  }

  get isLively(): boolean {
    return this.#connection.isLively;
  }

  /** The listen address from the peer's hello. */
  get advertised(): string | null {
    return this.#hello?.address ?? null;
  }

  /**
   * Closes the connection if the peer has sent nothing, not even a ping, for the idle timeout. Otherwise it acknowledges the
   * peer's data.
   */
  checkAlive(): void {
    if (this.#connection.checkSilence() || this.#isExpelled) {
      this.destroy();
      return;
    }
    if (this.#stage === 'ready') this.#connection.acknowledge();
    this.#receiver?.checkAlive();
  }

  sendNote(): void {
    if (this.#carriesNotes) this.#connection.pong();
  }

  destroy(): void {
    this.#connection.destroy();
  }

  get #carriesNotes(): boolean {
    const { hello } = this;
    return hello?.lane === 'control' && !this.#context.gate.isStranger(hello.from);
  }

  /** Whether an accepted peer must be disconnected now: the `StrangerPolicy` no longer admits it, or its latest note is refused. */
  get #isExpelled(): boolean {
    const { peer } = this;
    const { gate, refusalOf } = this.#context;
    return peer !== null && (!gate.admits(peer, this.#joinedAt) || refusalOf(peer) !== null);
  }

  #onFrame(type: number, body: Buffer): void {
    if (this.#isExpelled) this.destroy();
    else if (this.#receiver !== null) this.#receiver.onFrame(type, body);
    else if (this.#stage === 'ready' && type === FrameType.message) this.#onMessage(body);
    else if (this.#stage === 'ready' && type === FrameType.probe) this.#onProbe(body);
    else if (this.#stage === 'ready' && type === FrameType.addresses)
      this.#events.onBackups(this.#hello!.from, decodeAddresses(body));
    else if (this.#stage === 'waiting' && type === FrameType.hello)
      this.#onHello(decodeHello(body));
    else if (this.#stage === 'asking' && type === FrameType.joinedAt)
      this.#onJoinedAt(this.#hello!, decodeJoinedAt(body));
    else throw new ProtocolError(`frame type ${type} while ${this.#stage}`);
  }

  #onProbe(body: Buffer): void {
    if (this.#connection.waitingBytes < this.#context.limits.controlBytesMax)
      this.#connection.writeFrame(FrameType.probe, body);
  }

  /** Reports a wrong protocol version. The peer's id is unknown then, because its hello cannot be decoded. */
  #noteVersion(error: Error | null): void {
    if (!(error instanceof ProtocolVersionError)) return;
    const { metrics, refusals } = this.#context;
    metrics.refusalsTotal.inc();
    const detail = `${this.remoteHost}: ${error.message}`;
    refusals.add('accepted', new PeerRefusedError(null, 'self', 'protocol', detail));
  }

  #onMessage(body: Buffer): void {
    const message = decodeMessage(body);
    // The hello was to this member, or it would not have been accepted.
    if (message.from !== this.#hello?.from || message.to !== this.#hello.to) {
      throw new ProtocolError(`a message from ${message.from} to ${message.to}`);
    }
    if (message.kind === 'direct' && this.#context.gate.isStranger(message.from)) return;
    this.#events.onMessage(message);
  }

  #onHello(hello: Hello): void {
    const { identity, credentials, gate, refusalOf } = this.#context;
    this.#hello = hello;
    const refusal: Refusal | null = credentials.speaksFor(this.#socket, hello.from)
      ? (judgeHello(identity, hello) ?? refusalOf(hello.from))
      : { reason: 'certificate', detail: `the certificate is not for ${hello.from}` };
    if (refusal !== null) this.#conclude(hello, refusal);
    else if (!gate.isStranger(hello.from)) this.#checkIdentity(hello);
    else {
      this.#stage = 'asking';
      this.#connection.writeFrame(FrameType.joinedAt);
    }
  }

  #onJoinedAt(hello: Hello, joinedAt: Index): void {
    this.#joinedAt = joinedAt;
    if (this.#context.gate.admits(hello.from, joinedAt)) {
      this.#checkIdentity(hello);
      return;
    }
    this.#events.onStrangerRefused(hello.from, this.remoteHost);
    const detail = `${hello.from} is not among the members that ${hello.to} knows`;
    this.#conclude(hello, { reason: 'not-member', detail });
  }

  #checkIdentity(hello: Hello): void {
    this.#stage = 'judging';
    this.#refusalOfIdentity(hello).then(
      (refusal) => this.#conclude(hello, refusal),
      (error: Error) => {
        this.#context.onError(error);
        this.destroy();
      },
    );
  }

  async #refusalOfIdentity({ from, incarnation }: Hello): Promise<Refusal | null> {
    const { registry, isClone } = this.#context;
    const refusal = await registry.check(from, incarnation);
    if (refusal !== null || !(await isClone(from, this.runId))) return refusal;
    const detail = `the node at ${plainHost(this.remoteHost)} is a clone: another ${from} answers at that member's address`;
    return { reason: 'clone', detail };
  }

  #conclude(hello: Hello, refusal: Refusal | null): void {
    const { limits, metrics, refusals } = this.#context;
    if (this.#socket.destroyed) return;
    if (refusal !== null) {
      this.#stage = 'refused';
      metrics.refusalsTotal.inc();
      refusals.add('accepted', refusedBySelf(hello.from, refusal));
      this.#connection.writeFrame(FrameType.refusal, encodeRefusal(refusal));
      this.#connection.end();
      return;
    }
    clearTimeout(this.#timer);
    this.#stage = 'ready';
    if (hello.lane === 'snapshot') this.#receiver = this.#makeReceiver(hello.from);
    const frameBytesMax = this.#receiver === null ? limits.frameBytesMax : snapshotFrameBytesMax;
    this.#connection.open(frameBytesMax);
    const welcome = encodeHello(helloTo(this.#context, hello.from, hello.lane));
    if (this.runId !== null) this.#connection.writeFrame(FrameType.pong, this.#context.runId);
    this.#connection.writeFrame(FrameType.welcome, welcome);
    metrics.connectionsTotal.inc();
    refusals.clear('accepted', hello.from);
    this.#events.onAccepted(this);
  }

  #makeReceiver(peer: NodeId): SnapshotReceiver {
    return new SnapshotReceiver(this.#context, peer, this.#connection, {
      judgeOffer: () => this.#events.judgeOffer(this),
      onOffered: (message, answer) => this.#events.onSnapshot(message, answer),
    });
  }
}
