import { connect, Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { ConnectedPeer, SideChannelState } from 'raft-ts';
import { Link, type LinkOwner } from './link.ts';
import { frameOf, messageBytesMax } from './link-frames.ts';
import { LinkSecurity } from './link-security.ts';

/** Accepted connections in their handshake. One more closes the oldest. */
const handshakesMax = 32;
const redialMsMin = 25;
const redialMsMax = 1_000;

interface PeerLinksDependencies {
  /** The bytes stay valid. */
  readonly onMessage: (from: string, bytes: Uint8Array) => void;
  /** The peers whose links are up. */
  readonly onChange: (linked: string[]) => void;
}

interface Slot {
  readonly peer: ConnectedPeer;
  link: Link | null;
  isUp: boolean;
  redialMs: number;
  timer?: NodeJS.Timeout;
}

/** The data thread's connections: one to each peer, dialled by the member with the lower id. */
export class PeerLinks {
  readonly #dependencies: PeerLinksDependencies;
  readonly #owner: LinkOwner;
  readonly #slots = new Map<string, Slot>();
  readonly #handshakes = new Set<Link>();
  #state: SideChannelState = { id: '', incarnation: '', pem: null, peers: [] };
  #security = new LinkSecurity(null);
  /** A message to several peers is framed once. */
  #lastBytes: Uint8Array = new Uint8Array(0);
  #lastFrame = frameOf(this.#lastBytes);

  constructor(dependencies: PeerLinksDependencies) {
    this.#dependencies = dependencies;
    this.#owner = {
      state: () => this.#state,
      onMessage: dependencies.onMessage,
      onUp: (link, peer) => this.#onUp(link, peer),
      onClose: (link) => this.#onClose(link),
    };
  }

  /**
   * Messages arrive in order, but a link that closes loses the last ones. Never change the bytes afterwards.
   *
   * @returns false if no link is up, if more than 2 MiB would wait for this peer, or if the message exceeds 1 MiB
   */
  send(to: string, bytes: Uint8Array): boolean {
    const link = this.#slots.get(to)?.link;
    if (!link || bytes.length > messageBytesMax) return false;
    if (bytes !== this.#lastBytes) {
      this.#lastBytes = bytes;
      this.#lastFrame = frameOf(bytes);
    }
    return link.send(this.#lastFrame);
  }

  /** Keeps links to exactly these peers. New credentials apply to new links. */
  update(state: SideChannelState): void {
    if (!isDeepStrictEqual(state.pem, this.#state.pem))
      this.#security = new LinkSecurity(state.pem);
    this.#state = state;
    for (const [id, slot] of this.#slots) {
      if (state.peers.some((peer) => isDeepStrictEqual(peer, slot.peer))) continue;
      slot.link?.close();
      clearTimeout(slot.timer);
      this.#slots.delete(id);
    }
    for (const peer of state.peers) {
      if (this.#slots.has(peer.id)) continue;
      const slot: Slot = { peer, link: null, isUp: false, redialMs: redialMsMin };
      this.#slots.set(peer.id, slot);
      this.#dial(slot);
    }
  }

  /** Takes over a connection whose marker the member port has read. */
  accept(fd: number): void {
    const tcp = new Socket({ fd });
    // Before the first update it is also unknown whether the cluster uses TLS.
    if (this.#slots.size === 0) {
      tcp.destroy();
      return;
    }
    const [oldest] = this.#handshakes;
    if (this.#handshakes.size >= handshakesMax) oldest?.close();
    this.#handshakes.add(new Link(tcp, null, this.#security, this.#owner));
  }

  #dial(slot: Slot): void {
    if (this.#state.id > slot.peer.id) return;
    const tcp = connect({ ...slot.peer.address, noDelay: true });
    slot.link = new Link(tcp, slot.peer, this.#security, this.#owner);
  }

  #onUp(link: Link, { id }: ConnectedPeer): void {
    const slot = this.#slots.get(id)!;
    this.#handshakes.delete(link);
    // The peer has given up its previous link.
    if (slot.link !== link) slot.link?.close();
    clearTimeout(slot.timer);
    slot.link = link;
    slot.redialMs = redialMsMin;
    this.#setUp(slot, true);
  }

  #onClose(link: Link): void {
    this.#handshakes.delete(link);
    const slot = link.peer && this.#slots.get(link.peer.id);
    if (slot?.link !== link) return;
    slot.link = null;
    slot.timer = setTimeout(() => this.#dial(slot), slot.redialMs);
    slot.redialMs = Math.min(redialMsMax, 2 * slot.redialMs);
    this.#setUp(slot, false);
  }

  #setUp(slot: Slot, isUp: boolean): void {
    if (slot.isUp === isUp) return;
    slot.isUp = isUp;
    this.#dependencies.onChange([...this.#slots].filter(([, it]) => it.isUp).map(([id]) => id));
  }
}
