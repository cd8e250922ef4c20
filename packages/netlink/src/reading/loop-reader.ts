import { type Pace, pauseMs, type RelaxedEvents } from '../pace.ts';
import type { DatagramSource } from '../socket/datagram-source.ts';
import type { NetlinkSocket } from '../socket/netlink-socket.ts';
import { ReadWatch } from '../socket/read-watch.ts';
import { Backlog, type IsUrgent } from './backlog.ts';
import type { DatagramReaderHandlers } from './datagram-reader.ts';
import { DatagramRing } from './datagram-ring.ts';
import { loopLoad } from './loop-load.ts';
import { receiveNow } from './receive-loop.ts';
import { WakeUpSocket } from './wake-up-socket.ts';

/** A queued datagram takes more than this of the receive buffer. */
const QUEUED_BYTES_MIN = 512;
/** Of one turn, in which a reader that is behind searches the socket for urgent datagrams. */
const RECEIVES_MAX = 16;
const RELAXED_PAUSE_MS = 100;
/** The two urgent events of a handshake often come close together. A timer after them would usually find nothing. */
const WAKE_UPS_BEFORE_TIMER = 3;

interface LoopReaderDependencies {
  readonly socket: NetlinkSocket;
  readonly handlers: DatagramReaderHandlers;
  /** Without it, all datagrams keep their order. */
  readonly isUrgent?: IsUrgent | undefined;
  /** For a `WakeUpSocket`. It must get each event after `socket` does. */
  readonly wakeUpSocket?: NetlinkSocket | undefined;
}

/**
 * Reads a socket on the calling thread's event loop: at once after a silence, and by a timer while datagrams keep coming.
 * At rates in between, it can wait for the urgent datagrams alone.
 */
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
  readonly #wakeUps: WakeUpSocket | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** The delay of `#timer`; 0 if it cannot be used again. */
  #timerMs = 0;
  #immediate: NodeJS.Immediate | null = null;
  #lastReadMs = 0;
  /** The reads in a row that have found datagrams, each within a pause of the one before. */
  #closeReads = 0;
  #hurriedPauses = 0;
  #relaxed: RelaxedEvents = 'none';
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
    const { wakeUpSocket } = dependencies;
    this.#wakeUps = wakeUpSocket && new WakeUpSocket(wakeUpSocket, this.#turn);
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

  /** With `all`, a pause lasts until `paceEvents` datagrams have come, or for 100 ms. `routine` needs the wake-up socket. */
  relax(events: RelaxedEvents): void {
    if (this.#relaxed !== 'none' && this.#relaxed !== events) this.#endLongPause();
    this.#relaxed = events;
  }

  /** The socket is closed when this returns. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#wakeUps?.close();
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
      else this.#waitAfter(count);
    }
  };

  #readNextTurn(): void {
    this.#watch.stop();
    this.#wakeUps?.stop();
    this.#immediate ??= setImmediate(() => {
      this.#immediate = null;
      this.#turn();
    });
  }

  #endLongPause(): void {
    if (this.#timerMs <= this.#pace.paceMsMin && this.#relaxed !== 'routine') return;
    clearTimeout(this.#timer);
    this.#timerMs = 0;
    this.#pause(0);
  }

  #waitAfter(count: number): void {
    const elapsedMs = performance.now() - this.#lastReadMs;
    if (count > 0) this.#lastReadMs += elapsedMs;
    const isClose = elapsedMs < this.#pace.paceMsMin || this.#closeReads >= WAKE_UPS_BEFORE_TIMER;
    this.#closeReads = count > 0 && isClose ? this.#closeReads + 1 : Math.min(count, 1);

    const isSilent = count === 0 && elapsedMs >= RELAXED_PAUSE_MS;
    if (isSilent || count >= this.#slots) this.#pause(0);
    else if (this.#waitsForUrgent) this.#pause(RELAXED_PAUSE_MS, 'orWakeUp');
    else this.#pause(count === 0 ? 0 : this.#pauseAfter(count, elapsedMs));
    if (count > 0 && this.#hurriedPauses > 0) this.#hurriedPauses--;
  }

  get #waitsForUrgent(): boolean {
    const isAllowed = this.#relaxed === 'routine' && this.#hurriedPauses === 0;
    return isAllowed && this.#closeReads < WAKE_UPS_BEFORE_TIMER;
  }

  #pauseAfter(count: number, elapsedMs: number): number {
    const isRelaxed = this.#relaxed === 'all';
    const pace = isRelaxed ? { ...this.#pace, paceMsMax: RELAXED_PAUSE_MS } : this.#pace;
    const { paceMsMin, paceMsMax, paceMsBusy = paceMsMin } = pace;
    if (paceMsMax <= paceMsMin)
      return Math.round(paceMsMin + (paceMsBusy - paceMsMin) * loopLoad());
    return this.#hurriedPauses > 0 ? paceMsMin : Math.round(pauseMs(pace, count, elapsedMs));
  }

  /** With 0, the next read comes as soon as the socket has data. */
  #pause(milliseconds: number, ending: 'timer' | 'orWakeUp' = 'timer'): void {
    if (ending === 'orWakeUp') this.#wakeUps!.start();
    else this.#wakeUps?.stop();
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
