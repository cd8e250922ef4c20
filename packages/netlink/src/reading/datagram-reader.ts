import type { DatagramSource } from '../socket/datagram-source.ts';
import type { NetlinkSocket } from '../socket/netlink-socket.ts';
import { type FailureHandler, WorkerThread } from '../socket/worker-thread.ts';
import { DatagramRing, type DatagramRingShape } from './datagram-ring.ts';

/** Receive timeout for a socket that is mostly silent. Nothing waits for it: `stop` and the exit of the process interrupt the thread. */
export const IDLE_RECEIVE_TIMEOUT_MS = 1000;

/** Interrupts each running thread. Node.js waits for its threads when the process exits. */
const interrupts = new Set<() => void>();
process.on('exit', () => {
  for (const interrupt of interrupts) interrupt();
});

export interface DatagramReaderOptions {
  /** The thread's script. */
  readonly script: URL;
  /** What the script is told besides descriptor and ring. */
  readonly data: object;
  /** Datagrams in the ring; a power of two. */
  readonly slots: number;
  /** Longest datagram. */
  readonly slotBytes: number;
  /** Most datagrams of one batch. */
  readonly batchMax: number;
  /** Batches follow each other in one turn of the main loop as long as so many milliseconds have not passed. */
  readonly sliceMs: number;
}

/** What every reading thread is started with. */
export interface ReadingThreadData {
  readonly fd: number;
  readonly ring: DatagramRingShape;
}

export interface DatagramReaderHandlers {
  /** Reads the opened datagrams of `source`; they are gone when it returns. */
  readonly onDatagrams: () => void;
  /**
   * The kernel dropped messages for want of room, or one did not fit into a slot. `times` is 0 when such a loss, told before, has
   * ended: what is read from the kernel from now on lacks nothing.
   */
  readonly onOverrun: (times: number) => void;
  readonly onFailure: FailureHandler;
}

/**
 * Takes a socket's datagrams with a thread of its own and hands them to the main loop in batches: the loop is woken only
 * when it sleeps, and gives way to others after each slice.
 */
export class DatagramReader {
  readonly #socket: NetlinkSocket;
  readonly #ring: DatagramRing;
  readonly #options: DatagramReaderOptions;
  readonly #handlers: DatagramReaderHandlers;
  readonly #thread: WorkerThread;
  #scheduled = false;
  #reading = false;
  readonly #interrupt = (): void => {
    if (!interrupts.delete(this.#interrupt)) return;
    this.#ring.stop();
    this.#socket.interruptReceive();
  };

  constructor(
    options: DatagramReaderOptions,
    dependencies: { socket: NetlinkSocket; handlers: DatagramReaderHandlers },
  ) {
    this.#options = options;
    this.#socket = dependencies.socket;
    this.#handlers = dependencies.handlers;
    this.#ring = DatagramRing.allocate(options.slots, options.slotBytes);
    this.#ring.sleep();
    const data: ReadingThreadData = {
      ...options.data,
      fd: this.#socket.fd,
      ring: this.#ring.shape,
    };
    const turn = (): void => this.#turn();
    this.#thread = new WorkerThread(options.script, data, turn, this.#handlers.onFailure);
    interrupts.add(this.#interrupt);
  }

  /** The datagrams; readable inside `onDatagrams`. */
  get source(): DatagramSource {
    return this.#ring;
  }

  /** How often the thread waited for the main loop. */
  get fullWaits(): number {
    return this.#ring.fullWaits();
  }

  /** Hands over, now, everything that the thread has received; nothing when called from within a handler. */
  drain(): void {
    if (this.#reading) return;
    while (this.#batch()) {
      // The batches end when the ring is empty.
    }
  }

  /** Ends the present pause of the thread, and makes so many that follow short: what the socket holds is wanted now. */
  hurry(pauses: number): void {
    this.#ring.hurry(pauses);
  }

  /** Ends the thread and closes the socket. */
  async stop(): Promise<void> {
    this.#interrupt();
    await this.#thread.ended();
    this.#socket.close();
  }

  #turn(): void {
    this.#scheduled = false;
    if (this.#ring.stopped) return;
    try {
      const begin = performance.now();
      while (this.#batch()) {
        if (performance.now() - begin >= this.#options.sliceMs) break;
      }
    } finally {
      this.#sleepOrGoOn();
    }
  }

  #sleepOrGoOn(): void {
    if (this.#ring.sleep()) {
      this.#ring.takeOverruns(this.#handlers.onOverrun);
    } else if (!this.#scheduled) {
      this.#scheduled = true;
      setImmediate(() => this.#turn());
    }
  }

  #batch(): boolean {
    this.#ring.takeOverruns(this.#handlers.onOverrun);
    const count = this.#ring.open(this.#options.batchMax);
    if (count === 0) return false;
    this.#reading = true;
    try {
      this.#handlers.onDatagrams();
    } finally {
      this.#reading = false;
      this.#ring.release();
    }
    return true;
  }
}
