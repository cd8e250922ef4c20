import type { Buffer } from 'node:buffer';
import type { DialledRun } from './clone-check.ts';
import { redialDelayMs, type TransportContext } from './context.ts';
import { PeerRefusedError, ProtocolError } from './errors.ts';
import { FrameType } from './frame.ts';
import { type Hello, isSameGeneration, type MessageLane, type Refusal } from './handshake.ts';
import type { EncodedFrame } from './message-codec.ts';
import { type Destination, Outbound } from './outbound.ts';

type LaneDestination = Omit<Destination, 'frameBytesMax'> & { readonly lane: MessageLane };

interface LaneEvents {
  /** It has connected or was lost. */
  onChange(): void;
  onProbe(body: Buffer): void;
}

/** One message lane of a peer: the connection that this member dials, and dials again when it is lost. */
export class Lane {
  readonly #context: TransportContext;
  readonly #destination: LaneDestination;
  readonly #events: LaneEvents;
  readonly #bytesMax: number;
  #outbound: Outbound | null = null;
  /** The peer's hello on the current connection. */
  #hello: Hello | null = null;
  #isClosed = false;
  /** A message was written since the last check. */
  #hasSent = false;
  #failures = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(context: TransportContext, destination: LaneDestination, events: LaneEvents) {
    this.#context = context;
    this.#destination = destination;
    this.#events = events;
    const { controlBytesMax, bulkBytesMax } = context.limits;
    this.#bytesMax = destination.lane === 'control' ? controlBytesMax : bulkBytesMax;
    this.#dial();
  }

  /** The handshake has succeeded, and the connection has not timed out since. */
  get isReady(): boolean {
    return this.#outbound?.isReady ?? false;
  }

  /** The peer's hello; null when it is not connected. */
  get hello(): Hello | null {
    return this.#hello;
  }

  /** Null when it is not connected. */
  get run(): DialledRun | null {
    return this.isReady ? this.#outbound : null;
  }

  /** The refusal that the peer's last note on this lane has caused, or null. */
  get refusal(): Refusal | null {
    return this.#outbound?.refusal ?? null;
  }

  /** Bytes that are queued for sending. */
  get waitingBytes(): number {
    return this.#outbound?.waitingBytes ?? 0;
  }

  /** Drops the frame when the peer is not connected or too much waits already. */
  send(frame: EncodedFrame, isUrgent = false): void {
    const outbound = this.#outbound;
    const { metrics } = this.#context;
    if (outbound === null || !outbound.isReady) metrics.droppedUnreachableTotal.inc();
    else if (outbound.waitingBytes + frame.bytes > this.#bytesMax) metrics.droppedFullTotal.inc();
    else {
      outbound.write(frame.parts, frame.bytes, isUrgent);
      this.#hasSent = true;
    }
  }

  /** Does nothing while the peer is not connected. */
  sendFrame(type: FrameType, body: Uint8Array): void {
    if (this.isReady && this.waitingBytes < this.#bytesMax) this.#outbound?.writeFrame(type, body);
  }

  redial(): void {
    if (this.isReady) this.#outbound?.destroy();
  }

  /** Resets the delay before the next attempt to its minimum, because the peer is known to be up again. */
  hurry(): void {
    if (this.#outbound !== null || this.#isClosed || this.#failures < 2) return;
    this.#failures = 0;
    this.#clearTimer();
    this.#dialLater();
  }

  /** Pings the peer, or gives the connection up when it has been silent for too long. */
  checkAlive(): void {
    this.#outbound?.checkAlive(this.#hasSent);
    this.#hasSent = false;
  }

  /** Closes the connection if this member has learned its cluster generation since the handshake, and the peer has another. */
  checkGeneration(own: number | null): void {
    const its = this.#hello?.clusterGeneration ?? null;
    if (!isSameGeneration(own, its)) this.#outbound?.destroy();
  }

  close(): void {
    this.#isClosed = true;
    this.#clearTimer();
    this.#outbound?.destroy();
  }

  #dial(): void {
    const { frameBytesMax } = this.#context.limits;
    const destination = { ...this.#destination, frameBytesMax };
    this.#outbound = new Outbound(this.#context, destination, {
      onReady: (hello) => {
        this.#failures = 0;
        this.#setHello(hello);
      },
      // The other end only answers.
      onFrame: (type, body) => {
        if (type === FrameType.probe) this.#events.onProbe(body);
        else throw new ProtocolError(`frame type ${type} from the accepting end`);
      },
      onClose: (error) => this.#onClose(error),
    });
  }

  #onClose(error: Error | null): void {
    this.#outbound = null;
    this.#setHello(null);
    if (this.#isClosed) return;
    // A refusal would only be repeated, so the next attempt waits longest. The exception is `not-member`: the peer may be about to learn
    // that this node was added.
    if (error instanceof PeerRefusedError && error.reason !== 'not-member')
      this.#failures = Number.POSITIVE_INFINITY;
    this.#dialLater();
  }

  #setHello(hello: Hello | null): void {
    if (hello === this.#hello) return;
    this.#hello = hello;
    this.#events.onChange();
  }

  #dialLater(): void {
    const delayMs = redialDelayMs(this.#context, this.#failures);
    this.#failures = Number.isFinite(this.#failures) ? this.#failures + 1 : 0;
    this.#timer = setTimeout(() => this.#dial(), delayMs);
  }

  #clearTimer(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}
