import { type Pace, pauseMs } from '../pace.ts';
import type { DatagramSource } from '../socket/datagram-source.ts';
import type { NetlinkSocket } from '../socket/netlink-socket.ts';
import { ReadWatch } from '../socket/read-watch.ts';
import type { DatagramReaderHandlers } from './datagram-reader.ts';
import { DatagramRing } from './datagram-ring.ts';
import { loopLoad } from './loop-load.ts';
import { receiveNow } from './receive-loop.ts';

const SLOT_BYTES = 1024;
/** A queued datagram takes more than this of the receive buffer. */
const QUEUED_BYTES_MIN = 512;

/** Reads a socket on the calling thread's event loop: at once after a silence, and by a timer while datagrams keep coming. */
export class LoopReader {
  /** There is no thread that could wait. */
  readonly fullWaits = 0;
  readonly #pace: Pace;
  readonly #socket: NetlinkSocket;
  readonly #handlers: DatagramReaderHandlers;
  readonly #slots: number;
  readonly #ring: DatagramRing;
  readonly #watch: ReadWatch;
  #timer: NodeJS.Timeout | undefined;
  /** The delay of `#timer`; 0 if it cannot be used again. */
  #timerMs = 0;
  #immediate: NodeJS.Immediate | null = null;
  #lastReadMs = 0;
  #hurriedPauses = 0;
  #isReading = false;
  #isStopped = false;

  /** @param slots Most datagrams of one batch, and of one turn of the event loop. A power of two. */
  constructor(
    pace: Pace,
    dependencies: { socket: NetlinkSocket; handlers: DatagramReaderHandlers },
    slots = 256,
  ) {
    this.#slots = slots;
    this.#ring = DatagramRing.allocate(slots, SLOT_BYTES);
    this.#pace = pace;
    this.#socket = dependencies.socket;
    this.#handlers = dependencies.handlers;
    this.#ring.prepareWriter();
    this.#watch = new ReadWatch(this.#socket.fd, this.#turn);
  }

  /** The datagrams; readable inside `onDatagrams`. */
  get source(): DatagramSource {
    return this.#ring;
  }

  /** Delivers all that is queued now, and returns under a flood too. It does nothing inside a handler. */
  drain(): void {
    if (this.#isReading || this.#read() === 0 || this.#isStopped) return;
    for (let left = this.#socket.queuedBytes() / QUEUED_BYTES_MIN; left > 0; left -= this.#slots) {
      if (this.#read() === 0) return;
    }
    // Only a read of the empty socket shows the end of a loss.
    if (this.#ring.isLosing) this.#readNextTurn();
  }

  /** Delivers one batch. @returns whether that was all; if not, the next turns deliver the rest */
  poll(): boolean {
    if (this.#isReading) return false;
    if (this.#read() < this.#slots && !this.#ring.isLosing) return true;
    this.#readNextTurn();
    return false;
  }

  /** Ends a long pause, and makes so many that follow short. */
  hurry(pauses: number): void {
    this.#hurriedPauses = pauses;
    if (this.#timerMs <= this.#pace.paceMsMin) return;
    clearTimeout(this.#timer);
    this.#timerMs = 0;
    this.#watch.start();
  }

  /** The socket is closed when this returns. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#watch.close();
    this.#socket.close();
  }

  readonly #turn = (): void => {
    let count = 0;
    try {
      count = this.#read();
    } finally {
      if (this.#isStopped) this.#watch.stop();
      else if (this.#ring.isLosing) this.#readNextTurn();
      else this.#pause(count === 0 || count === this.#slots ? 0 : this.#pauseAfter(count));
    }
  };

  #readNextTurn(): void {
    this.#watch.stop();
    this.#immediate ??= setImmediate(() => {
      this.#immediate = null;
      this.#turn();
    });
  }

  #pauseAfter(count: number): number {
    const { paceMsMin, paceMsMax, paceMsBusy = paceMsMin } = this.#pace;
    if (paceMsMax <= paceMsMin)
      return Math.round(paceMsMin + (paceMsBusy - paceMsMin) * loopLoad());
    const elapsedMs = performance.now() - this.#lastReadMs;
    this.#lastReadMs += elapsedMs;
    if (this.#hurriedPauses === 0) return Math.round(pauseMs(this.#pace, count, elapsedMs));
    this.#hurriedPauses--;
    return paceMsMin;
  }

  /** With 0, the next read comes as soon as the socket has data. */
  #pause(milliseconds: number): void {
    if (milliseconds === 0) {
      this.#watch.start();
      return;
    }
    this.#watch.stop();
    if (milliseconds === this.#timerMs) this.#timer?.refresh();
    else {
      clearTimeout(this.#timer);
      this.#timer = setTimeout(this.#turn, milliseconds);
      this.#timerMs = milliseconds;
    }
  }

  #read(): number {
    if (this.#isStopped) return 0;
    const count = this.#receive();
    const { onOverrun, onDatagrams } = this.#handlers;
    this.#isReading = true;
    try {
      this.#ring.takeOverruns(onOverrun);
      if (count === 0) return 0;
      onDatagrams();
      // A truncated datagram is found only when it is read.
      this.#ring.takeOverruns(onOverrun);
      return count;
    } finally {
      this.#isReading = false;
    }
  }

  #receive(): number {
    try {
      return receiveNow(this.#socket.fd, this.#ring);
    } catch (error) {
      void this.stop();
      this.#handlers.onFailure(error as Error);
      return 0;
    }
  }
}
