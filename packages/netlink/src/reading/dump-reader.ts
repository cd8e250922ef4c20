import { setImmediate } from 'node:timers/promises';
import type { DatagramSource } from '../socket/datagram-source.ts';
import { libc, nativeBytes, receiveManyInBackground, sendInBackground } from '../socket/libc.ts';
import { MSG_DONTWAIT, type NetlinkSocket } from '../socket/netlink-socket.ts';
import { DatagramRing } from './datagram-ring.ts';

/**
 * The kernel forwards no packet on its core until it has filled a datagram. It makes them as long as the reader's buffers, but never
 * shorter than this (`NLMSG_GOODSIZE`).
 */
const DATAGRAM_BYTES = Math.min(libc.getpagesize(), 8 * 1024);
/** The reader gets about 150 entries at a time. */
const PAGE_DATAGRAMS = (32 * 1024) / DATAGRAM_BYTES;

/** Called before each slice of a dump. The dump waits for the pause that it may return. */
export type DumpRest = () => Promise<void> | undefined;

/** Has Node's thread pool walk a dump. The kernel fills one half of a ring while the event loop reads the other. */
export class DumpReader {
  readonly #socket: NetlinkSocket;
  readonly #ring: DatagramRing;
  readonly #sliceMs: number;
  readonly #onPage: () => void;
  #lastWalk: Promise<unknown> = Promise.resolve();

  /** @param onPage Reads one page from `source`, and must not throw. */
  constructor(
    { ringSlots, sliceMs }: { readonly ringSlots: number; readonly sliceMs: number },
    socket: NetlinkSocket,
    onPage: () => void,
  ) {
    this.#socket = socket;
    this.#sliceMs = sliceMs;
    this.#onPage = onPage;
    this.#ring = DatagramRing.allocate(ringSlots * PAGE_DATAGRAMS, DATAGRAM_BYTES);
    this.#ring.prepareWriter();
  }

  get source(): DatagramSource {
    return this.#ring;
  }

  /** How many datagrams were too long for the ring, and are lost. */
  get lostPages(): number {
    return this.#ring.overruns();
  }

  /** Sends the request after all earlier walks, and delivers every page of the answer. @throws {NetlinkError} */
  walk(request: Uint8Array, rest?: DumpRest): Promise<void> {
    const copy = nativeBytes(request.length);
    copy.set(request);
    const walk = this.#lastWalk.then(() => this.#walk(copy, rest));
    this.#lastWalk = walk.catch(() => undefined);
    return walk;
  }

  /** Closes the socket as soon as no thread uses it. */
  async stop(): Promise<void> {
    this.#ring.stop();
    await this.#lastWalk;
    this.#socket.close();
  }

  /** The kernel queues the next datagram whenever one is received, so the socket is empty only at the end of the dump. */
  async #walk(request: Uint8Array, rest: DumpRest | undefined): Promise<void> {
    if (this.#ring.stopped) return;
    await sendInBackground(this.#socket.fd, request, request.length);
    let count: number;
    do {
      const [receiving, delivering] = [this.#receive(), this.#deliver(rest)];
      await Promise.allSettled([receiving, delivering]);
      count = await receiving;
      this.#ring.publish(count);
    } while (count > 0 && !this.#ring.stopped);
  }

  #receive(): Promise<number> {
    const ring = this.#ring;
    const slots = Math.min(ring.writableSlots(), ring.shape.slots / 2);
    return receiveManyInBackground(this.#socket.fd, ring.writeAddress(), slots, MSG_DONTWAIT);
  }

  async #deliver(rest: DumpRest | undefined): Promise<void> {
    const ring = this.#ring;
    while (!ring.stopped && ring.open(PAGE_DATAGRAMS) > 0) {
      await (rest?.() ?? setImmediate());
      const sliceEndMs = performance.now() + this.#sliceMs;
      do {
        this.#onPage();
        ring.release();
      } while (performance.now() < sliceEndMs && ring.open(PAGE_DATAGRAMS) > 0);
    }
  }
}
