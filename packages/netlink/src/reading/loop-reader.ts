import { type Pace, pauseMs } from '../pace.ts';
import type { DatagramSource } from '../socket/datagram-source.ts';
import type { NetlinkSocket } from '../socket/netlink-socket.ts';
import { ReadWatch } from '../socket/read-watch.ts';
import { Backlog, type IsUrgent } from './backlog.ts';
import type { DatagramReaderHandlers } from './datagram-reader.ts';
import { DatagramRing } from './datagram-ring.ts';
import { loopLoad } from './loop-load.ts';
import { receiveNow } from './receive-loop.ts';

/** A queued datagram takes more than this of the receive buffer. */
const QUEUED_BYTES_MIN = 512;
/** Of one turn, in which a reader that is behind searches the socket for urgent datagrams. */
const RECEIVES_MAX = 16;
const RELAXED_PAUSE_MS = 100;

interface LoopReaderDependencies {
  readonly socket: NetlinkSocket;
  readonly handlers: DatagramReaderHandlers;
  /** Without it, all datagrams keep their order. */
  readonly isUrgent?: IsUrgent | undefined;
}

/** Reads a socket on the calling thread's event loop: at once after a silence, and by a timer while datagrams keep coming. */
export class LoopReader {
  /** There is no thread that could wait. */
  readonly fullWaits = 0;
  readonly #pace: Pace;
  readonly #socket: NetlinkSocket;
  readonly #handlers: DatagramReaderHandlers;
  readonly #slots: number;
  readonly #ring: DatagramRing;
  readonly #backlog: Backlog;
  readonly #watch: ReadWatch;
  #timer: NodeJS.Timeout | undefined;
  /** The delay of `#timer`; 0 if it cannot be used again. */
  #timerMs = 0;
  #immediate: NodeJS.Immediate | null = null;
  #lastReadMs = 0;
  #hurriedPauses = 0;
  #isRelaxed = false;
  #isReading = false;
  #isStopped = false;

  /** @param slots Most datagrams of one batch. A power of two. @param slotBytes The longest datagram. */
  constructor(pace: Pace, dependencies: LoopReaderDependencies, slots = 256, slotBytes = 1024) {
    this.#slots = slots;
    this.#ring = DatagramRing.allocate(slots, slotBytes);
    this.#backlog = new Backlog(this.#ring, dependencies.isUrgent ?? (() => true));
    this.#pace = pace;
    this.#socket = dependencies.socket;
    this.#handlers = dependencies.handlers;
    this.#ring.prepareWriter();
    this.#watch = new ReadWatch(this.#socket.fd, this.#turn);
  }

  /** The datagrams; readable inside `onDatagrams`. */
  get source(): DatagramSource {
    return this.#backlog;
  }

  /** Delivers all that is queued now, and returns under a flood too. It does nothing inside a handler. */
  drain(): void {
    if (this.#isReading || this.#read() === 0 || this.#isStopped) return;
    const queued = this.#backlog.count + this.#socket.queuedBytes() / QUEUED_BYTES_MIN;
    for (let left = queued; left > 0; left -= this.#slots) {
      if (this.#read() === 0) return;
    }
    if (this.#needsTurn) this.#readNextTurn();
  }

  /** Delivers one batch. @returns whether that was all; if not, the next turns deliver the rest */
  poll(): boolean {
    if (this.#isReading) return false;
    if (this.#read() < this.#slots && !this.#needsTurn) return true;
    this.#readNextTurn();
    return false;
  }

  /** Ends a long pause, and makes so many that follow short. */
  hurry(pauses: number): void {
    this.#hurriedPauses = pauses;
    this.#endLongPause();
  }

  /** While it is on, a pause lasts until `paceEvents` datagrams have come, or for 100 ms. */
  relax(isOn: boolean): void {
    if (this.#isRelaxed && !isOn) this.#endLongPause();
    this.#isRelaxed = isOn;
  }

  /** The socket is closed when this returns. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#watch.close();
    this.#socket.close();
  }

  /** The socket shows neither the backlog nor the end of a loss, which only a read of the empty socket finds. */
  get #needsTurn(): boolean {
    return this.#ring.isLosing || this.#backlog.count > 0;
  }

  readonly #turn = (): void => {
    let count = 0;
    try {
      count = this.#read();
    } finally {
      if (this.#isStopped) this.#watch.stop();
      else if (this.#needsTurn) this.#readNextTurn();
      else this.#pause(count === 0 || count >= this.#slots ? 0 : this.#pauseAfter(count));
    }
  };

  #readNextTurn(): void {
    this.#watch.stop();
    this.#immediate ??= setImmediate(() => {
      this.#immediate = null;
      this.#turn();
    });
  }

  #endLongPause(): void {
    if (this.#timerMs <= this.#pace.paceMsMin) return;
    clearTimeout(this.#timer);
    this.#timerMs = 0;
    this.#watch.start();
  }

  #pauseAfter(count: number): number {
    const pace = this.#isRelaxed ? { ...this.#pace, paceMsMax: RELAXED_PAUSE_MS } : this.#pace;
    const { paceMsMin, paceMsMax, paceMsBusy = paceMsMin } = pace;
    if (paceMsMax <= paceMsMin)
      return Math.round(paceMsMin + (paceMsBusy - paceMsMin) * loopLoad());
    const elapsedMs = performance.now() - this.#lastReadMs;
    this.#lastReadMs += elapsedMs;
    if (this.#hurriedPauses === 0) return Math.round(pauseMs(pace, count, elapsedMs));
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

  /** Delivers about a batch of urgent datagrams, and a batch of the others. @returns how many */
  #read(): number {
    const backlog = this.#backlog;
    let delivered = 0;
    for (let receives = 0; receives < RECEIVES_MAX && this.#mayReceive; receives += 1) {
      const [count, waiting] = [this.#receive(), backlog.count];
      const isBehind = count === this.#slots && !this.#ring.isLosing;
      this.#deliver(count > 0 && backlog.openReceived(isBehind));
      delivered += count - (backlog.count - waiting);
      if (count < this.#slots || delivered >= this.#slots) break;
    }
    if (this.#isStopped || backlog.count === 0) return delivered;
    delivered += backlog.openWaiting(this.#slots);
    this.#deliver(true);
    return delivered;
  }

  /** The end of a loss must be reported after all datagrams that came before it. */
  get #mayReceive(): boolean {
    if (this.#isStopped || this.#backlog.isFull) return false;
    return !this.#ring.isLosing || this.#backlog.count === 0;
  }

  #deliver(hasDatagrams: boolean): void {
    const { onOverrun, onDatagrams } = this.#handlers;
    this.#isReading = true;
    try {
      this.#ring.takeOverruns(onOverrun);
      if (!hasDatagrams) return;
      onDatagrams();
      // A truncated datagram is found only when it is read.
      this.#ring.takeOverruns(onOverrun);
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
