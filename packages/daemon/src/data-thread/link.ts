import type { Socket } from 'node:net';
import { setTcpUserTimeout } from '@raftwall/netlink';
import type { ConnectedPeer, SideChannelState } from 'raft-ts';
import { FrameReader, frameOf, linkMarker, messageBytesMax } from './link-frames.ts';
import type { LinkSecurity } from './link-security.ts';

const handshakeMsMax = 2_000;
const helloBytesMax = 4096;
/** The kernel probes a link after this much silence, and closes it when data stays unacknowledged for as long. */
const silenceMsMax = 2_000;
/** Most bytes that wait in this process for one peer. */
const backlogBytesMax = 2 * messageBytesMax;

export interface LinkOwner {
  readonly state: () => SideChannelState;
  readonly onUp: (link: Link, peer: ConnectedPeer) => void;
  readonly onMessage: (from: string, bytes: Uint8Array) => void;
  /** Called once, whichever end has closed. */
  readonly onClose: (link: Link) => void;
}

/** One connection between two data threads. They exchange the marker, start TLS, and exchange hellos. The dialling end begins each step. */
export class Link {
  readonly #tcp: Socket;
  readonly #security: LinkSecurity;
  readonly #owner: LinkOwner;
  readonly #timer = setTimeout(() => this.close(), handshakeMsMax);
  readonly #reader = new FrameReader(helloBytesMax, (bytes) => this.#onFrame(bytes));
  #stream: Socket;
  #peer: ConnectedPeer | null;
  #stage: 'handshake' | 'up' | 'closed' = 'handshake';

  /** @param dialled null for an accepted connection, whose marker has been read */
  constructor(
    tcp: Socket,
    dialled: ConnectedPeer | null,
    security: LinkSecurity,
    owner: LinkOwner,
  ) {
    this.#tcp = tcp;
    this.#stream = tcp;
    this.#peer = dialled;
    this.#security = security;
    this.#owner = owner;
    this.#closeWith(tcp);
    const onSecure = (stream: Socket): void => this.#onSecure(stream);
    tcp.write(Uint8Array.of(linkMarker));
    if (dialled !== null) tcp.once('data', () => security.connect(tcp, dialled.id, onSecure));
    else if (tcp.writable) security.accept(tcp, onSecure);
  }

  /** null until an accepted connection is up. */
  get peer(): ConnectedPeer | null {
    return this.#peer;
  }

  /** @returns false if the link is not up, or its backlog is full */
  send(frame: Buffer): boolean {
    if (this.#stage !== 'up' || this.#stream.writableLength + frame.length > backlogBytesMax)
      return false;
    this.#stream.write(frame);
    return true;
  }

  close(): void {
    if (this.#stage === 'closed') return;
    this.#stage = 'closed';
    clearTimeout(this.#timer);
    this.#stream.destroy();
    this.#tcp.destroy();
    this.#owner.onClose(this);
  }

  #closeWith(socket: Socket): void {
    for (const event of ['error', 'end', 'close']) socket.on(event, () => this.close());
  }

  #onSecure(stream: Socket): void {
    this.#stream = stream;
    this.#closeWith(stream);
    if (this.#tcp.destroyed) return;
    this.#tcp.setNoDelay(true).setKeepAlive(true, silenceMsMax);
    setTcpUserTimeout(this.#tcp, silenceMsMax);
    stream.on('data', (chunk: Buffer) => {
      if (!this.#reader.push(chunk)) this.close();
    });
    if (this.#peer !== null) stream.write(frameOf(helloOf(this.#owner.state(), this.#peer)));
  }

  #onFrame(bytes: Buffer): void {
    if (this.#stage === 'up') this.#owner.onMessage(this.#peer!.id, bytes);
    else if (this.#stage === 'handshake') this.#onHello(bytes);
  }

  #onHello(hello: Buffer): void {
    const own = this.#owner.state();
    const expected = this.#peer === null ? own.peers : [this.#peer];
    const peer = expected.find((it) => hello.equals(helloOf(it, own)));
    if (
      peer === undefined ||
      this.#stream.destroyed ||
      !this.#security.speaksFor(this.#stream, peer.id)
    ) {
      this.close();
      return;
    }
    if (this.#peer === null) this.#stream.write(frameOf(helloOf(own, peer)));
    clearTimeout(this.#timer);
    this.#peer = peer;
    this.#stage = 'up';
    this.#reader.bytesMax = messageBytesMax;
    this.#owner.onUp(this, peer);
  }
}

type Identity = Pick<ConnectedPeer, 'id' | 'incarnation'>;

/** Raft's handshake has checked the cluster and options of exactly these two data directories. */
function helloOf(from: Identity, to: Identity): Buffer {
  return Buffer.from(JSON.stringify([from.id, from.incarnation, to.id, to.incarnation]));
}
