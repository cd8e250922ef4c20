import type { Message } from '../core/message.ts';
import type { NodeId } from '../core/types.ts';
import type { Done } from '../ports.ts';
import { type Address, formatAddress } from './address.ts';
import { CloneCheck } from './clone-check.ts';
import type { TransportContext } from './context.ts';
import { SnapshotNotSentError, type SnapshotSendFailure } from './errors.ts';
import type { Refusal } from './handshake.ts';
import type { Lane } from './lane.ts';
import { encodeMessage, isBulk } from './message-codec.ts';
import { Routes } from './routes.ts';
import type { ConnectedPeer } from './side-channel.ts';
import type { Shipment } from './snapshot-attempt.ts';
import { encodeOffer } from './snapshot-codec.ts';
import { SnapshotSender } from './snapshot-sender.ts';

/** The argument of `sendSnapshot`. */
type SnapshotToSend = Pick<Shipment, 'message' | 'reader'>;

/** No direct message is sent while this many bytes are queued. It would arrive late, and take queue space from log entries. */
const directBacklogBytesMax = 256 * 1024;

/**
 * Heartbeats and their responses are sent on all links, so that an undetected failure of one link causes no election. Raft
 * tolerates the duplicates. They are also sent without waiting for the end of the event loop's turn, in which the leader's
 * lease could expire.
 */
const onAllLinks: ReadonlySet<Message['kind']> = new Set(['heartbeat', 'heartbeat-response']);

/** All connections that this member dials to one peer: those of each link, and one for a snapshot. */
export class PeerLink {
  /** `host:port`. */
  readonly address: string;
  readonly routes: Routes;
  readonly clones = new CloneCheck(() =>
    this.routes.all.flatMap(({ control }) => control.run ?? []),
  );
  readonly #context: TransportContext;
  readonly #peer: NodeId;
  #snapshot: SnapshotSender | null = null;

  constructor(context: TransportContext, peer: NodeId, address: Address) {
    this.address = formatAddress(address);
    this.#context = context;
    this.#peer = peer;
    this.routes = new Routes(context, peer, address);
  }

  /** The refusal that the peer's note has caused, or null. While there is one, only pings, probes and their answers pass. */
  get refusal(): Refusal | null {
    for (const { control } of this.routes.all) if (control.refusal !== null) return control.refusal;
    return null;
  }

  get isReachable(): boolean {
    return this.routes.inUse.isReady && this.refusal === null;
  }

  get connected(): ConnectedPeer | null {
    const { hello } = this.routes.inUse.control;
    if (hello === null || this.refusal !== null) return null;
    return { id: this.#peer, address: this.routes.inUse.dialled, incarnation: hello.incarnation };
  }

  get takesDirect(): boolean {
    const { isReady, waitingBytes } = this.routes.inUse.bulk;
    return isReady && this.refusal === null && waitingBytes < directBacklogBytesMax;
  }

  send(message: Message): void {
    const lane = isBulk(message) ? this.routes.inUse.bulk : this.routes.inUse.control;
    const { metrics, limits } = this.#context;
    const isDown = !lane.isReady && this.routes.all.length === 1;
    if (isDown || this.refusal !== null) {
      metrics.droppedUnreachableTotal.inc();
      return;
    }
    const frame = encodeMessage(message);
    if (frame.bytes > limits.frameBytesMax) metrics.droppedOversizeTotal.inc();
    else if (!onAllLinks.has(message.kind)) lane.send(frame);
    else for (const { control } of this.routes.all) if (control.isReady) control.send(frame, true);
  }

  /** One at a time. `done` gets a `SnapshotNotSentError` when it does not arrive. */
  sendSnapshot({ message, reader }: SnapshotToSend, signal: AbortSignal, done: Done): void {
    const offer = encodeOffer(message);
    const refusal = this.#obstacle() ?? (offer === null ? this.#oversize() : null);
    if (offer === null || refusal !== null) {
      this.#context.metrics.snapshotsNotSentTotal.inc();
      process.nextTick(done, refusal);
      return;
    }
    const shipment = { message, offer, reader };
    this.#snapshot = new SnapshotSender(this.#context, () => this.routes.inUse.dialled, shipment, {
      signal,
      done: (error) => {
        this.#snapshot = null;
        done(error);
      },
    });
  }

  /** The peer has dialled this member, so it listens as well. */
  hurry(): void {
    for (const lane of this.#lanes) lane.hurry();
  }

  checkAlive(): void {
    for (const lane of this.#lanes) lane.checkAlive();
    this.#snapshot?.checkAlive();
  }

  checkGeneration(own: number | null): void {
    for (const lane of this.#lanes) lane.checkGeneration(own);
  }

  close(): void {
    for (const lane of this.#lanes) lane.close();
    this.#snapshot?.close();
  }

  get #lanes(): readonly Lane[] {
    return this.routes.all.flatMap(({ lanes }) => lanes);
  }

  #oversize(): SnapshotNotSentError {
    return new SnapshotNotSentError(this.#peer, 'oversize', 'its configuration is too long');
  }

  #obstacle(): SnapshotNotSentError | null {
    const refusal = (reason: SnapshotSendFailure, detail: string): SnapshotNotSentError =>
      new SnapshotNotSentError(this.#peer, reason, detail);
    if (this.connected === null) return refusal('unreachable', 'it is not connected');
    return this.#snapshot === null ? null : refusal('underway', 'another one is on its way');
  }
}
